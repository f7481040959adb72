// Fetches changes from each member that comes up, and from one member in turn every few seconds.
#include "controller/modes/fabric/restriction_sync.h"

#include "base/log.h"
#include "base/text.h"
#include "base/unix_time.h"
#include "cluster/fabric/signed_event.h"

#include <unistd.h>
#include <algorithm>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

constexpr Duration sync_tick = 1s, starting_sync_tick = 50ms, sync_round_period = 10s;
constexpr Duration sync_timeout = 3s, sync_retry_pause = 5s;
constexpr Duration sample_delay_limit = 1s;          // A slower answer says too little about the clock.
constexpr std::size_t fetched_peer_limit_count = 3;  // in one tick
constexpr std::size_t fetched_page_limit_count = 64; // in one attempt
constexpr std::size_t urgent_peer_limit_count = FabricClock::sample_limit_count;
constexpr std::size_t delivery_limit_count = 8, undelivered_limit_count = 4096;
constexpr Duration cursor_lifetime = 1h;

std::vector<fabric::Member> peers_that_are_up(const Link &link)
{
	std::vector<fabric::Member> members = link.members();
	if (!members.empty())
		members.erase(members.begin());
	std::erase_if(members, std::not_fn(is_up));
	return members;
}

// The sandbox of the service forbids adjtimex(), so this asks systemd-timesyncd.
bool is_clock_synchronised()
{
	return access("/run/systemd/timesync/synchronized", F_OK) == 0;
}

} // namespace

RestrictionSync::RestrictionSync(const Links &links, DirectMessages &messages, EventLog &log,
				 FabricEvents &events, FabricClock &clock)
    : links_(links), messages_(messages), log_(log), events_(events), clock_(clock)
{
	messages.add_handler(
		DirectMessages::Message::kRestrictionSync,
		[this](Link &link, fabric::NodeId from, const DirectMessages::Message &message) {
			return handle(link, from, message.restriction_sync());
		},
		1);
	events.set_delivery(std::bind_front(&RestrictionSync::deliver, this));
}

void RestrictionSync::start(std::function<void()> on_clock)
{
	on_clock_ = std::move(on_clock);
	thread_ = std::jthread([this](const std::stop_token &stop) { run(stop); });
}

void RestrictionSync::stop()
{
	thread_ = {};
}

void RestrictionSync::run(const std::stop_token &stop)
{
	for (std::condition_variable_any stopped; !stop.stop_requested();) {
		for (const auto &link : links_.all())
			update(*link, peers_[link.get()]);
		update_clock();
		for (const auto &link : links_.all())
			fetch_due(*link, peers_[link.get()]);
		const Duration pause = links_.is_catching_up() ? starting_sync_tick : sync_tick;
		std::unique_lock lock(mutex_);
		stopped.wait_for(lock, stop, pause, [] { return false; });
	}
}

// A change of trust resets the cursor, because events that were refused can count now.
void RestrictionSync::update(const Link &link, Peers &peers)
{
	auto before = std::exchange(peers.up, {});
	if (const bool trusts_key = link.trust().trusts_key();
	    std::exchange(peers.trusts_key, trusts_key) != trusts_key)
		before.clear();
	std::size_t urgent_count = 0;
	for (const fabric::Member &member : peers_that_are_up(link)) {
		if (member.public_key.empty())
			continue;
		const auto known = before.find(member.node);
		const bool is_same = known != before.end() &&
				     known->second.member.generation == member.generation &&
				     known->second.member.about == member.about;
		Peer &peer = peers.up[member.node] =
			is_same ? std::move(known->second) : Peer{member, link.trust().trusts(member)};
		if (peer.due != Instant::max() && ++urgent_count > urgent_peer_limit_count)
			peer.due = Instant::max();
	}
}

void RestrictionSync::update_clock()
{
	std::set<fabric::NodeId> trusted;
	for (const auto &[link, peers] : peers_)
		for (const auto &[node, peer] : peers.up)
			if (peer.is_trusted)
				trusted.insert(node);
	const bool was_set = clock_.update(trusted, is_clock_synchronised(), log_.newest_start_ms());
	on_clock_();
	// Events that were dropped under a wrong time or by a full table are fetched again.
	const Instant now = std::chrono::steady_clock::now();
	const std::int64_t base_ms = clock_base_ms();
	if (std::abs(std::exchange(last_clock_base_ms_, base_ms) - base_ms) > FabricClock::tolerance_ms ||
	    now >= cursor_reset_due_) {
		cursor_reset_due_ = now + cursor_lifetime;
		for (auto &[link, peers] : peers_)
			for (auto &[node, peer] : peers.up)
				peer.cursor = {};
	}
	const std::lock_guard lock(mutex_);
	for (auto &[link, peers] : peers_)
		for (auto &[node, peer] : peers.up)
			if (changed_clocks_.contains(node) || (was_set && clock_.lead_ms_of(node)))
				peer.due = {};
	changed_clocks_.clear();
}

void RestrictionSync::fetch_due(Link &link, Peers &peers)
{
	const Instant now = std::chrono::steady_clock::now();
	std::vector<Peer *> queue;
	for (auto &[node, peer] : peers.up)
		queue.push_back(&peer);
	const std::size_t lot = std::hash<std::string>()(process_); // Members must not all ask the same one.
	std::ranges::sort(queue, {}, [&](const Peer *peer) {
		return std::pair(peer->last_attempt, peer->member.node ^ lot);
	});
	// A node whose clock is wrong can miss every broadcast.
	if (!queue.empty() && (now >= peers.round_due ||
			       std::abs(clock_.time().now_ms - unix_ms()) > FabricClock::tolerance_ms)) {
		peers.round_due = now + sync_round_period;
		queue.front()->due = now;
	}
	std::erase_if(queue, [&](const Peer *peer) { return peer->due > now; });
	queue.resize(std::min(queue.size(), fetched_peer_limit_count));
	bool has_fetched = false, has_sample = false;
	for (Peer *peer : queue) {
		const bool is_complete = fetch(link, *peer);
		has_fetched |= is_complete;
		has_sample |= is_complete && clock_.lead_ms_of(peer->member.node);
		peer->last_attempt = now;
		peer->due = is_complete ? Instant::max() : now + sync_retry_pause;
	}
	on_clock_();
	// The first member to answer can be the one with the wrong clock.
	if (has_sample && (clock_.time().has_majority || clock_.time().correction_ms != 0))
		correct_undelivered();
	if (has_fetched)
		link.note_restrictions_fetched();
}

bool RestrictionSync::fetch(const Link &link, Peer &peer)
{
	for (std::size_t page = 0; page < fetched_page_limit_count; page++) {
		DirectMessages::Message message;
		Message &request = *message.mutable_restriction_sync();
		*request.mutable_clock() = clock_.reading();
		*request.mutable_cursor() = peer.cursor;
		request.set_checksum(
			log_.read_signed(link.config().name, std::mem_fn(&SignedRestrictions::checksum)));
		const Instant sent = std::chrono::steady_clock::now();
		const auto response =
			messages_.request(link, {peer.member.node}, std::move(message), sync_timeout).front();
		Message answer;
		if (!response || response->status() != 200 || !answer.ParseFromString(response->body()))
			return false;
		if (peer.is_trusted && std::chrono::steady_clock::now() - sent <= sample_delay_limit)
			clock_.add_sample(peer.member.node, answer.clock(),
					  link.trust().is_accepted_by(peer.member));
		merge(link, peer.member, answer);
		peer.cursor = answer.cursor();
		if (!answer.has_more())
			return true;
	}
	return false;
}

bool RestrictionSync::deliver(const Link &link, const Restriction &restriction)
{
	std::vector<fabric::Member> members = peers_that_are_up(link);
	std::ranges::stable_partition(members, [&](const fabric::Member &member) {
		return member.state == fabric::MemberState::alive && link.trust().is_accepted_by(member);
	});
	members.resize(std::min(members.size(), delivery_limit_count));
	std::vector<fabric::NodeId> receivers;
	std::ranges::transform(members, std::back_inserter(receivers), &fabric::Member::node);
	DirectMessages::Message message;
	Message &request = *message.mutable_restriction_sync();
	Undelivered sent{&link, restriction, log_.signed_events_of(link.config().name, restriction),
			 clock_base_ms()};
	request.mutable_events()->Assign(sent.records.begin(), sent.records.end());
	const auto responses = messages_.request(link, receivers, std::move(message), sync_timeout,
						 DirectMessages::Until::first_success);
	const bool is_delivered = std::ranges::any_of(
		responses, [](const auto &response) { return response && response->status() == 200; });
	const std::lock_guard lock(mutex_);
	if ((!is_delivered || links_.is_catching_up()) && !sent.records.empty())
		undelivered_.push_back(std::move(sent));
	if (undelivered_.size() > undelivered_limit_count)
		undelivered_.pop_front();
	return is_delivered;
}

std::int64_t RestrictionSync::clock_base_ms() const
{
	return clock_.time().now_ms - std::chrono::steady_clock::now().time_since_epoch() / 1ms;
}

// If the clock turns out to have been wrong, this emits the restrictions again with the right end.
void RestrictionSync::correct_undelivered()
{
	std::unique_lock lock(mutex_);
	auto undelivered = std::exchange(undelivered_, {});
	lock.unlock();
	for (Undelivered &each : undelivered) {
		const std::string &name = each.link->config().name;
		const std::int64_t shift_ms = clock_base_ms() - each.clock_base_ms;
		if (std::abs(shift_ms) <= FabricClock::tolerance_ms ||
		    log_.signed_events_of(name, each.restriction) != each.records)
			continue;
		if (each.restriction.until_ms != never_ms)
			each.restriction.until_ms += shift_ms;
		if (const auto emitted = events_.broadcast({each.restriction}, name); !emitted)
			log::warning(text("cannot correct the end of ", each.restriction.topic, ' ',
					  each.restriction.subject, ": ", emitted.error().what));
	}
}

DirectMessages::Response RestrictionSync::handle(const Link &link, fabric::NodeId from,
						 const Message &request)
{
	if (!request.events().empty()) {
		const auto members = link.members();
		const auto sender = std::ranges::find(members, from, &fabric::Member::node);
		merge(link, sender == members.end() ? fabric::Member() : *sender, request);
	}
	if (!request.has_cursor())
		return DirectMessages::response_of(std::string());
	const std::uint64_t seen = request.cursor().process() == process_ ? request.cursor().sequence() : 0;
	const auto page = log_.read_signed(link.config().name, [&](const SignedRestrictions &all) {
		return all.changes_after(seen, request.checksum());
	});
	Message answer;
	answer.mutable_events()->Assign(page.records.begin(), page.records.end());
	answer.mutable_cursor()->set_process(process_);
	answer.mutable_cursor()->set_sequence(page.sequence);
	answer.set_has_more(page.has_more);
	*answer.mutable_clock() = clock_.reading();
	// The delay of a request is unknown, so its clock only prompts a new sample.
	if (const auto lead_ms = clock_.lead_ms_of(from)) {
		const std::int64_t expected_ms = answer.clock().wall_ms() + *lead_ms,
				   sent_ms = request.clock().wall_ms();
		const std::lock_guard lock(mutex_);
		if (sent_ms < expected_ms - FabricClock::tolerance_ms ||
		    sent_ms > expected_ms + FabricClock::tolerance_ms)
			changed_clocks_.insert(from);
	}
	return DirectMessages::response_of(answer.SerializeAsString());
}

void RestrictionSync::merge(const Link &link, const fabric::Member &sender, const Message &message)
{
	const Trust &trust = link.trust();
	const std::string &name = link.config().name;
	// Such a sender could sign any event itself, so it can vouch for a signer that has left.
	// With an event_acl it also holds events that only it accepts.
	const auto about = about_of(sender);
	const bool is_vouched = trust.accepts_key_holders() && about.trusts_key() && !about.accepts_all() &&
				!about.limits_signers();
	for (const std::string &record : message.events()) {
		const auto event = fabric::decode_event(record);
		if (!event)
			continue;
		// Any member can end a session, but none can make that last for ever with a future date.
		const bool is_allowed = is_vouched || trust.accepts(event->signer) ||
					(!fabric::is_guarded(event->topic) &&
					 event->emitted_ms <= log_.now_ms() + fabric::clock_lead_limit_ms);
		if (is_allowed && log_.novelty_of(name, *event) == SignedRestrictions::Novelty::newer &&
		    fabric::is_genuine_event(name, record))
			events_.receive(name, *event);
	}
}

} // namespace neuwerk::daemon
