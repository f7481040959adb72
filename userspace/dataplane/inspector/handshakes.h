// Runs the handshakes of all new connections: their questions, timeouts and share of the memory.
#pragma once

#include "dataplane/inspector/context.h"

namespace neuwerk::dataplane {

class Handshakes {
public:
	// One client address may use as much of each limit as remains free, so at most half.
	static constexpr std::size_t flow_limit_count = 131'072, memory_limit_bytes = 128 << 20;
	static constexpr std::uint64_t connect_timeout_ns = 2'000'000'000; // The proxy may be restarting.
	static constexpr std::uint64_t answer_timeout_ns = 20'000'000'000; // The answer may need a probe.
	static constexpr std::uint64_t timer_interval_ns = 250'000'000, resend_interval_ns = 5'000'000;

	explicit Handshakes(InspectorContext &context);

	// Holds the flow, and replaces an earlier handshake of it. Returns false if it was reset instead.
	bool begin(const TcpFlow &flow, Handshake handshake, std::uint64_t now_ns);
	void on_syn(const nw_tuple &tuple);
	[[nodiscard]] const Handshake *find(const nw_tuple &tuple) const;
	// The flow has a handshake. The result is that of FlowInspector::inspect().
	[[nodiscard]] nw_verdict inspect(const TcpFlow &flow, bool is_inbound, const nw_packet &packet,
					 std::uint8_t port, std::uint64_t now_ns);
	void forget(const nw_tuple &tuple);

	// Returns false if the answer belongs to no handshake.
	bool on_answer(const TlsAnswer &answer, std::uint64_t now_ns);
	void on_disconnect();
	void advance(std::uint64_t now_ns);
	[[nodiscard]] std::uint64_t next_due_ns() const;
	[[nodiscard]] bool is_empty() const
	{
		return entries_.empty();
	}

private:
	struct Entry {
		Handshake handshake;
		SegmentFragments fragments = {};
		std::size_t charged_bytes = 0;
		std::uint32_t question = 0;    // Handshake::question() when it was queued
		std::uint64_t question_id = 0; // 0: not sent
		std::uint64_t asked_ns = 0;
		std::uint32_t policy_version = 0;                   // when the last question was sent
		std::optional<std::uint32_t> syn_ack_sequence = {}; // as in MetadataStore::Progress
		bool was_allowed = false, needed_certificate = false;
	};
	struct Usage {
		std::size_t flow_count = 0, bytes = 0;
	};

	void settle(const TcpFlow &flow, Entry &entry, std::uint64_t now_ns);
	void deny(const TcpFlow &flow, Entry &entry, const TlsDecision &denial, std::uint64_t now_ns);
	void send_questions(std::uint64_t now_ns);
	void check_timeouts(std::uint64_t now_ns);
	[[nodiscard]] bool is_unsent(const nw_tuple &tuple) const;
	[[nodiscard]] Usage &usage_of(const nw_tuple &tuple);

	InspectorContext &context_;
	TupleMap<Entry> entries_;
	TupleMap<Usage> clients_; // by a tuple with only the source address
	std::size_t bytes_ = 0;
	std::deque<nw_tuple> unsent_; // oldest first; check_timeouts() removes those that have ended
	VerdictLink::Sent last_sent_ = VerdictLink::Sent::yes;
	std::uint64_t next_send_ns_ = 0, next_timer_ns_ = 0;
};

} // namespace neuwerk::dataplane
