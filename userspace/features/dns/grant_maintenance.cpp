// Restores the saved grants, and runs the periodic work on them.
#include "features/dns/grant_maintenance.h"

#include "base/log.h"
#include "base/printable.h"
#include "base/text.h"
#include "controller/component/context.h"
#include "controller/policy/enforcer.h"
#include "base/netlink/netlink.h"
#include "telemetry/events/traffic_events.h"

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration exchange_period = 100ms, refresh_period = 500ms, eviction_warning_time = 10min;
// While all members get the grants of answers directly, fewer batches spare them the signature checks.
constexpr Duration relaxed_send_period = 1s;
constexpr Duration log_period = 2s; // Each look at the upstreams wakes the DNS thread.
constexpr std::size_t refreshes_per_period = 50, proxied_limit_count = 65536;
constexpr Duration restored_timeout = 60s; // The store may hold a newer policy that allows a restored grant.

} // namespace

// A connection through neuwerk-proxy has no flow entry. It is a socket of this host whose local address is
// the server's.
std::vector<names::Contact> open_contacts(const dataplane::SharedMemory &memory,
					  const names::RemoteFilter &is_wanted,
					  std::vector<names::Contact> *closed)
{
	constexpr std::uint32_t open_states =
		1u << TCP_SYN_RECV | 1u << TCP_ESTABLISHED | 1u << TCP_CLOSE_WAIT;
	std::vector<names::Contact> contacts;
	names::add_contacts(memory.flow_lines(), is_wanted, contacts, closed);
	const auto add = [&](const netlink::Message &message) {
		const auto found = message.body<inet_diag_msg>();
		const std::size_t bytes = found.idiag_family == AF_INET ? sizeof(in_addr) : sizeof(in6_addr);
		const Address remote =
			netlink::address_of({reinterpret_cast<const char *>(found.id.idiag_src), bytes});
		if (!is_wanted || is_wanted(remote))
			contacts.push_back(
				{remote,
				 netlink::address_of(
					 {reinterpret_cast<const char *>(found.id.idiag_dst), bytes})});
	};
	if (auto kernel = netlink::Socket::open(NETLINK_SOCK_DIAG))
		for (const std::uint8_t family : {AF_INET, AF_INET6})
			kernel->ask({SOCK_DIAG_BY_FAMILY, NLM_F_DUMP,
				     inet_diag_req_v2{.sdiag_family = family,
						      .sdiag_protocol = IPPROTO_TCP,
						      .idiag_states = open_states}},
				    add);
	names::sort_contacts(contacts);
	return contacts;
}

std::int64_t wall_lead_s(const Context &context)
{
	return (std::chrono::milliseconds(context.now_ms()) - context.clock.now().time_since_epoch()) / 1s;
}

GrantMaintenance::GrantMaintenance(Context &context, names::Grants &grants, GrantSharing &sharing,
				   ZoneGateways &zone, DnsServer &server)
    : context_(context), memory_(context.enforcer.shared_memory()), grants_(grants), sharing_(sharing),
      zone_(zone), server_(server),
      journal_({context.files, context.config.paths.run, context.config.paths.state,
		names::boot_id_of(context.files), [&context] { return wall_lead_s(context); }})
{
	subscription_ = context.events.subscribe<telemetry::ProxiedContact>(
		"dns refresh", [this](const auto &contact) {
			const std::lock_guard lock(mutex_);
			if (proxied_.size() < proxied_limit_count)
				proxied_.insert({contact.server, contact.client});
		});
}

void GrantMaintenance::restore()
{
	std::vector<names::Grant> saved = journal_.load();
	if (saved.empty())
		return;
	for (names::Grant &grant : saved) // The journal does not record uses.
		grant.used_s = std::min(grant.answered_s, grants_.now_s());
	const auto contacts = open_contacts(memory_);
	const auto is_used = [&](const names::Grant &grant) {
		return std::ranges::binary_search(contacts, grant.address, {}, &names::Contact::remote);
	};
	const auto expired =
		std::ranges::stable_partition(saved, [&, now_s = grants_.now_s()](const names::Grant &grant) {
			return grant.until_s >= now_s || !grant.target.empty() || is_used(grant);
		});
	grants_.remember_expired({expired.begin(), expired.end()});
	saved.erase(expired.begin(), expired.end());
	// The journal also has evicted grants, so not all may fit. Deny rules need the aliases.
	std::ranges::stable_partition(
		saved, [&](const names::Grant &grant) { return !grant.target.empty() || is_used(grant); });
	// The other members lack these grants if the fabric is new. Half of the queue stays free for new
	// answers.
	sharing_.enqueue(
		std::span(saved).first(std::min(saved.size(), GrantSharing::unsent_limit_count / 2)));
	grants_.adopt(std::move(saved), restored_timeout);
}

bool GrantMaintenance::start()
{
	if (!grants_.policy())
		return false;
	std::call_once(started_, [this] {
		note_saved(journal_.save(grants_, false));
		zone_.start(grants_);
		thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
	});
	return true;
}

void GrantMaintenance::stop()
{
	std::call_once(started_, [] {}); // A later start() must do nothing.
	thread_ = {};
}

std::vector<std::string> GrantMaintenance::warnings() const
{
	const std::string problems = server_.upstream_problems().value_or("");
	std::string slow;
	for (const std::string &name : zone_.member_names(ZoneGateways::State::slow))
		slow += text(slow.empty() ? "DNS answers do not wait for these slow or unreachable members, "
					    "so a first packet through them may be denied: "
					  : ", ",
			     printable(name));
	const std::lock_guard lock(mutex_);
	std::vector all{problems, file_fault_, eviction_warning_, sharing_.warning(), slow};
	std::erase(all, "");
	return all;
}

void GrantMaintenance::note_saved(const Result<> &saved)
{
	const std::string fault = saved ? "" : "a restart may forget grants: " + saved.error().what;
	const std::lock_guard lock(mutex_);
	if (std::exchange(file_fault_, fault) != fault && !saved)
		log::warning("dns: " + fault);
}

void GrantMaintenance::flush_updates()
{
	std::vector<names::Grant> updates = grants_.take_updates();
	if (updates.empty())
		return;
	if (const auto written = journal_.append(updates); !written)
		note_saved(written);
	std::erase_if(updates, std::not_fn(&names::Grant::is_own));
	sharing_.enqueue(updates);
}

void GrantMaintenance::log_problems()
{
	std::string problems = server_.upstream_problems().value_or(logged_problems_);
	if (problems != logged_problems_)
		problems.empty() ? log::info("dns: all upstreams answer again")
				 : log::warning("dns: " + problems);
	logged_problems_ = std::move(problems);

	const std::uint64_t evicted_count = grants_.counts().evicted;
	const std::lock_guard lock(mutex_);
	if (std::exchange(evicted_count_, evicted_count) != evicted_count) {
		evicted_at_ = context_.clock.now();
		if (std::exchange(
			    eviction_warning_,
			    "grants were evicted, because the table or the address list of a name is full")
			    .empty())
			log::warning("dns: " + eviction_warning_);
	} else if (context_.clock.now() > evicted_at_ + eviction_warning_time) {
		eviction_warning_.clear();
	}
}

// A closed flow stays in the table for longer than a period, but a connection through the proxy does not.
void GrantMaintenance::sweep()
{
	std::unique_lock lock(mutex_);
	std::vector closed(proxied_.begin(), proxied_.end());
	proxied_.clear();
	lock.unlock();
	const auto open = grants_.counts().by_group.empty() ? std::vector<names::Contact>()
							    : open_contacts(memory_, {}, &closed);
	names::sort_contacts(closed);
	grants_.sweep(open, closed);
}

void GrantMaintenance::run(const std::stop_token &stop)
{
	const auto &config = context_.config.of<DnsConfig>();
	std::condition_variable_any timer;
	const Duration sweep_period = std::chrono::seconds(config.sweep_period_s);
	Instant refresh_due{}, log_due{}, send_due{}, sweep_due = context_.clock.now() + sweep_period;
	for (bool is_last = false; !is_last;) {
		std::unique_lock lock(mutex_);
		timer.wait_for(lock, stop, config.fabric.empty() ? refresh_period : exchange_period,
			       [] { return false; });
		lock.unlock();
		is_last = stop.stop_requested();
		flush_updates();
		sharing_.receive(grants_, wall_lead_s(context_));
		if (is_last || !zone_.reaches_all() || context_.clock.now() >= send_due) {
			send_due = context_.clock.now() + relaxed_send_period;
			sharing_.send_queued(grants_.now_s(), wall_lead_s(context_));
		}
		flush_updates(); // saves the received grants
		if (context_.clock.now() >= refresh_due) {
			refresh_due = context_.clock.now() + refresh_period;
			server_.refresh(grants_.take_refreshes(refreshes_per_period));
		}
		if (context_.clock.now() >= log_due) {
			log_due = context_.clock.now() + log_period;
			log_problems();
		}
		if (context_.clock.now() < sweep_due && !is_last)
			continue;
		sweep_due = context_.clock.now() + sweep_period;
		sweep();
		flush_updates();
		note_saved(journal_.save(grants_, is_last));
	}
}

} // namespace neuwerk::daemon
