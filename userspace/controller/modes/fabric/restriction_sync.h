// Repairs the current blocks and revocations between members, and samples their clocks.
//
// It uses direct messages, so it depends neither on the bounded event logs nor on a correct clock.
// Events keep their signatures, so a member can pass on what it may not emit itself.
#pragma once

#include "controller/modes/fabric/direct_messages.h"
#include "controller/modes/fabric/events.h"
#include "controller/modes/fabric/fabric_clock.h"

namespace neuwerk::daemon {

class RestrictionSync {
public:
	RestrictionSync(const Links &links, DirectMessages &messages, EventLog &log, FabricEvents &events,
			FabricClock &clock);

	// `on_clock` runs on the thread of this class whenever the clock may have changed.
	void start(std::function<void()> on_clock);
	void stop();

private:
	using Message = v1::gossip::RestrictionSync;
	struct Peer {
		fabric::Member member;
		bool is_trusted = false;
		v1::gossip::RestrictionCursor cursor = {};
		Instant last_attempt = {};
		Instant due = {}; // apart from its turn in the periodic round
	};
	struct Peers {
		std::map<fabric::NodeId, Peer> up;
		bool trusts_key = false;
		Instant round_due;
	};

	// A restriction that this node emitted while it had no peer to compare clocks with.
	struct Undelivered {
		const Link *link;
		Restriction restriction;
		std::vector<std::string> records;
		std::int64_t clock_base_ms;
	};

	[[nodiscard]] std::int64_t clock_base_ms() const; // constant until the time jumps
	void correct_undelivered();
	void run(const std::stop_token &stop);
	static void update(const Link &link, Peers &peers);
	void update_clock();
	void fetch_due(Link &link, Peers &peers);
	[[nodiscard]] bool fetch(const Link &link, Peer &peer); // false: it is incomplete
	[[nodiscard]] bool deliver(const Link &link, const Restriction &restriction);
	[[nodiscard]] DirectMessages::Response handle(const Link &link, fabric::NodeId from,
						      const Message &request);
	void merge(const Link &link, const fabric::Member &sender, const Message &message);

	const Links &links_;
	DirectMessages &messages_;
	EventLog &log_;
	FabricEvents &events_;
	FabricClock &clock_;
	const std::string process_ = crypto::random_uuid();
	std::map<const Link *, Peers> peers_; // on the thread, as are the next two
	std::int64_t last_clock_base_ms_ = 0;
	Instant cursor_reset_due_;

	std::mutex mutex_;
	std::set<fabric::NodeId> changed_clocks_; // of sampled members
	std::deque<Undelivered> undelivered_;
	std::function<void()> on_clock_;
	std::jthread thread_; // last: it uses the other members
};

} // namespace neuwerk::daemon
