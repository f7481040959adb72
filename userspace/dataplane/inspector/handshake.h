// Follows the first bytes of one TCP connection, and decides which segments may pass.
//
//  1. first_bytes   The client's payload is held until it is a ClientHello or another protocol. If the server
//                   speaks first, its payload is held until the policy allows other protocols.
//  2. server_flight The hello is released, and later bytes are held until the ServerHello and, in TLS 1.2,
//                   the Certificate have been read.
//  3. second_hello  After a HelloRetryRequest, the second hello must have the same name. Then 2 again.
//  4. delivery      The connection is allowed. Until the server acknowledges the bytes that were read, a
//                   retransmission could still replace them.
//  5. done
#pragma once

#include "dataplane/inspector/question.h"
#include "dataplane/inspector/segment.h"

namespace neuwerk::dataplane {

class Handshake {
public:
	static constexpr std::size_t held_limit_count = 128, held_limit_bytes = 96 << 10;
	static constexpr std::size_t server_segment_limit_count = 512;
	// A server that speaks first and has sent this much to a silent client is not a TLS server.
	static constexpr std::int64_t banner_limit_bytes = 16 << 10;
	static constexpr std::uint64_t hello_timeout_ns = 10'000'000'000, server_timeout_ns = 30'000'000'000;

	// The sequence numbers are those of the first payload bytes. Without `server_first`, the next segment
	// gives it.
	Handshake(std::uint32_t client_first, std::optional<std::uint32_t> server_first);
	[[nodiscard]] bool began_with(const Segment &syn_ack) const;

	// These return NW_UNDECIDED if the segment may be forwarded, held_for_tls, or why it is dropped.
	[[nodiscard]] nw_verdict from_client(Segment segment, std::uint64_t now_ns);
	[[nodiscard]] nw_verdict from_server(Segment segment, std::uint64_t now_ns);

	// Changes with each new question. 0 means that no verdict is needed now.
	[[nodiscard]] std::uint32_t question() const;
	// The answer is allow or needs_certificate.
	void on_answer(const TlsAnswer &answer, std::uint64_t now_ns);
	// Returns false if the server is too slow. A client that is too slow makes its hello unreadable.
	[[nodiscard]] bool check_time(std::uint64_t now_ns);

	[[nodiscard]] std::vector<Segment> take_released();
	[[nodiscard]] std::vector<Segment> take_held();
	[[nodiscard]] std::optional<std::uint32_t>
	unused_sequence() const // while the client has sent nothing
	{
		return client_.is_empty() ? std::optional(client_first_) : std::nullopt;
	}
	[[nodiscard]] bool is_done() const;
	[[nodiscard]] bool has_timed_out() const;
	[[nodiscard]] const TlsMetadata &metadata() const;
	[[nodiscard]] std::size_t memory_bytes() const;

	struct Sequences { // that each side is expected to send next
		std::uint32_t client, server;

		bool operator==(const Sequences &) const = default;
	};
	[[nodiscard]] std::optional<Sequences> sequences() const;

private:
	enum class Phase { first_bytes, server_flight, second_hello, delivery, done };
	enum class Topic { none, banner, first_bytes, certificate, unreadable };

	void read(std::uint64_t now_ns);
	void read_first_bytes();
	void read_server_flight(std::uint64_t now_ns);
	void read_second_hello(std::uint64_t now_ns);
	void enter(Phase phase, std::uint64_t now_ns);
	void ask(Topic topic);
	void release_until(std::int64_t end);
	[[nodiscard]] bool may_hold(const Segment &segment) const;
	[[nodiscard]] std::int64_t client_offset(std::uint32_t sequence) const;
	[[nodiscard]] std::int64_t server_offset(std::uint32_t sequence) const;

	std::uint32_t client_first_;
	std::optional<std::uint32_t> server_first_;
	tls::Stream client_, server_;
	std::vector<Segment> client_held_, server_held_, released_;
	std::size_t held_bytes_ = 0, server_segment_count_ = 0;
	// Offsets in the client's stream.
	std::int64_t read_end_ = 0;     // of the bytes that the verdict depends on
	std::int64_t released_end_ = 0; // Earlier bytes may pass.
	std::int64_t forwarded_end_ = 0, acknowledged_end_ = 0;
	std::int64_t server_forwarded_end_ = 0;
	Phase phase_ = Phase::first_bytes;
	std::uint64_t waiting_since_ns_ = 0; // 0: the client has sent nothing
	Topic topic_ = Topic::none;
	std::uint32_t question_count_ = 0;
	bool may_server_speak_ = false, needs_certificate_ = false, has_second_hello_ = false;
	bool has_timed_out_ = false;
	TlsMetadata metadata_{.is_known = true};
};

} // namespace neuwerk::dataplane
