// What grants need beside answers, on a thread of its own: sweeps, files, and the other members of the zone.
#include "daemon/dns/dns.h"

#include "base/log.h"
#include "base/text.h"
#include "names/sockets/sockets.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration exchange_period = 100ms, refresh_period = 500ms, eviction_warning_time = 10min;
constexpr std::size_t refreshes_per_period = 50;
// A grant may be of a policy that this node gets a moment later: from another member, or from its own
// records.
constexpr Duration member_patience = 5s, restored_patience = 60s;
constexpr std::size_t batch_limit_bytes = 15 << 10, batches_per_exchange = 16, untold_limit_count = 1 << 16;

} // namespace

std::int64_t Dns::wall_lead_s() const
{
	return (std::chrono::milliseconds(parts_.now_ms()) - parts_.clock.now().time_since_epoch()) / 1s;
}

void Dns::restore()
{
	std::vector<names::Grant> saved = journal_.load();
	if (saved.empty())
		return;
	const auto contacts = names::contacts_in(parts_.memory.flow_lines());
	const auto expired =
		std::ranges::stable_partition(saved, [&, now_s = grants_.now_s()](const names::Grant &grant) {
			return grant.until_s >= now_s || !grant.target.empty() ||
			       std::ranges::binary_search(contacts, grant.address, {},
							  &names::Contact::remote);
		});
	grants_.remember_expired({expired.begin(), expired.end()});
	saved.erase(expired.begin(), expired.end());
	// The other members lack these grants if the fabric is new. Half of the queue stays free for new
	// answers.
	if (!config_.fabric.empty())
		std::copy_n(saved.begin(), std::min(saved.size(), untold_limit_count / 2),
			    std::back_inserter(untold_));
	grants_.adopt(std::move(saved), restored_patience);
}

void Dns::note(const Result<> &saved)
{
	const std::string fault = saved ? "" : "a restart may forget grants: " + saved.error().what;
	const std::lock_guard lock(mutex_);
	if (std::exchange(file_fault_, fault) != fault && !saved)
		log::warning("dns: " + fault);
}

void Dns::take_news()
{
	std::vector<names::Grant> news = grants_.take_news();
	if (news.empty())
		return;
	if (const auto written = journal_.append(news); !written)
		note(written);
	const std::lock_guard lock(mutex_);
	for (names::Grant &grant : news)
		if (grant.is_own && !config_.fabric.empty() && untold_.size() < untold_limit_count)
			untold_.push_back(std::move(grant));
}

void Dns::on_denied_packet(const Address &destination)
{
	if (is_on())
		grants_.on_denied_packet(destination);
}

void Dns::refresh()
{
	const std::vector<names::Question> questions = grants_.take_refreshes(refreshes_per_period);
	const std::lock_guard lock(service_mutex_);
	if (service_ && !questions.empty())
		service_->refresh(questions);
}

void Dns::log_problems()
{
	std::unique_lock service_lock(service_mutex_);
	std::string problems = service_ ? upstream_problems() : logged_problems_;
	service_lock.unlock();
	if (problems != logged_problems_)
		problems.empty() ? log::info("dns: all upstreams answer again")
				 : log::warning("dns: " + problems);
	logged_problems_ = std::move(problems);

	const std::uint64_t evicted_count = grants_.counts().evicted;
	const std::lock_guard lock(mutex_);
	if (std::exchange(evicted_count_, evicted_count) != evicted_count) {
		evicted_at_ = parts_.clock.now();
		if (std::exchange(
			    eviction_warning_,
			    "grants were evicted, because the table or the address list of a name is full")
			    .empty())
			log::warning("dns: " + eviction_warning_);
	} else if (parts_.clock.now() > evicted_at_ + eviction_warning_time) {
		eviction_warning_.clear();
	}
}

void Dns::keep(const std::stop_token &stop)
{
	const Duration sweep_period = std::chrono::seconds(config_.sweep_period_s);
	Instant refresh_due{}, sweep_due = parts_.clock.now() + sweep_period;
	for (bool is_last = false; !is_last;) {
		std::unique_lock lock(mutex_);
		const bool was_alone = !zone_;
		changed_.wait_for(lock, stop, was_alone ? refresh_period : exchange_period,
				  [&] { return was_alone && zone_; });
		const std::optional<Zone> zone = zone_;
		lock.unlock();
		is_last = stop.stop_requested();
		if (zone)
			exchange(*zone);
		if (parts_.clock.now() >= refresh_due) {
			refresh_due = parts_.clock.now() + refresh_period;
			refresh();
			log_problems();
		}
		if (parts_.clock.now() < sweep_due && !is_last)
			continue;
		sweep_due = parts_.clock.now() + sweep_period;
		grants_.sweep(grants_.counts().by_group.empty()
				      ? std::vector<names::Contact>()
				      : names::contacts_in(parts_.memory.flow_lines()));
		take_news();
		note(journal_.save(grants_, is_last));
	}
}

// Between members times are Unix time. What the fabric does not take now is told later.
void Dns::exchange(const Zone &zone)
{
	const std::int64_t lead_s = wall_lead_s(), now_s = grants_.now_s();
	std::vector<names::Grant> heard;
	for (const std::string &batch : zone.hear())
		for (std::string_view rest = batch; const auto grant = names::decode(rest);)
			if (grant->until_s - lead_s > now_s)
				heard.push_back(grant->shifted(-lead_s));
	if (!heard.empty())
		grants_.adopt(std::move(heard), member_patience);
	take_news();
	for (std::size_t round = 0; round < batches_per_exchange; round++) {
		std::string batch;
		std::int64_t until_s = now_s + 1;
		std::unique_lock lock(mutex_);
		auto next = untold_.begin();
		for (; next != untold_.end() &&
		       batch.size() + next->group.size() + next->name.size() < batch_limit_bytes;
		     ++next) {
			names::encode(next->shifted(lead_s), batch);
			until_s = std::max(until_s, next->until_s);
		}
		const auto count = std::max<std::ptrdiff_t>(next - untold_.begin(), !untold_.empty());
		lock.unlock();
		if (count == 0 ||
		    (!batch.empty() && !zone.tell(batch, std::chrono::seconds(until_s - now_s))))
			return;
		lock.lock();
		untold_.erase(untold_.begin(), untold_.begin() + count);
	}
}

} // namespace neuwerk::daemon
