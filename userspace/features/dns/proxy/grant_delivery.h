// Sends batches of grants to the members of a zone, and decides for which members an answer waits. It has no
// sockets, threads or clock, and only one thread may use it at a time.
//
// One batch is in transit at a time, and the next one collects the grants that arrive meanwhile.
//
// 1. A new member is *awaited*: it gets each batch, and the batch ends when all awaited members confirm it.
// 2. A member that misses the timeout is *slow*. It still gets each batch, but none waits for it.
//    It also gets empty batches as probes, and is awaited again when it confirms one in time.
// 3. A member that forwards nothing, or does not accept the grants, has *declined*. It gets only probes.
#pragma once

#include "features/dns/proxy/held_answers.h"

namespace neuwerk::names {

class GrantDelivery {
public:
	using MemberId = std::uint64_t;
	using Serial = std::uint64_t; // of a message; the response repeats it
	using Generations = std::map<MemberId, std::uint32_t>;
	enum class State { awaited, slow, declined };

	static constexpr std::size_t batch_limit_bytes = 512 << 10;
	static constexpr Duration first_probe_pause = std::chrono::milliseconds(100),
				  last_probe_pause = std::chrono::seconds(2);

	struct Options {
		// The longest wait of an answer. A member has 4/5 of it, so that the answers behind a dead
		// member's batch still reach the others in time.
		Duration answer_timeout;
		// Neither callback may call back.
		std::function<void(const std::vector<MemberId> &, Serial, const std::string &grants)> send;
		Zone::OnDelivered on_delivered;
	};
	explicit GrantDelivery(Options options) : options_(std::move(options)) {}

	// A member with another generation has restarted, and counts as new.
	void set_members(const Generations &members, Instant now);
	// A member has said whether it forwards traffic.
	void set_forwarding(MemberId member, bool is_forwarding, Instant now);
	// While the members are unknown, grants are collected and none is sent.
	void set_collecting(bool is_collecting, Instant now);
	// Returns 0 if no member needs the grants, or if the next batch is full.
	[[nodiscard]] Ticket add(std::string_view grants, Instant now);
	// The message has left this node. A member's time counts from now.
	void on_sent(Serial serial, Instant now);
	// This node has not run for so long, and could not read a confirmation.
	void postpone(Duration pause, Instant now);
	void on_confirmed(MemberId member, Serial serial, Instant now);
	void tick(Instant now);
	[[nodiscard]] Instant deadline() const;

	[[nodiscard]] std::vector<MemberId> members(State state) const;
	[[nodiscard]] bool has_member(State state) const;
	[[nodiscard]] bool has_receivers() const;

private:
	struct Member {
		std::uint32_t generation = 0;
		State state = State::awaited;
		Serial open_serial = 0; // of the message that it has not confirmed; 0: none
		Instant sent_at, probe_due;
		Duration probe_pause{};

		[[nodiscard]] bool holds_batch() const
		{
			return state == State::awaited && open_serial != 0;
		}
	};

	void send(const std::vector<MemberId> &members, const std::string &grants, Instant now);
	static void mark_slow(Member &member, Instant now);
	void advance(Instant now);
	[[nodiscard]] Duration member_timeout() const;
	[[nodiscard]] Instant due_of(const Member &member) const;

	const Options options_;
	std::map<MemberId, Member> members_;
	std::string next_batch_;
	Ticket next_ticket_ = 1;
	Serial last_serial_ = 0;
	bool is_collecting_ = false;
	bool is_in_transit_ = false, lacks_member_ = false; // of the batch before next_ticket_
};

} // namespace neuwerk::names
