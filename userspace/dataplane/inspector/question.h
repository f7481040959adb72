// Defines what the poller asks the proxy about a connection, and what the proxy answers.
//
// Each is one message on a Unix SEQPACKET socket. A message of another format version is refused.
#pragma once

#include "abi/flow.h"
#include "policy/inspection/inspection.h"

#include <optional>

namespace neuwerk::dataplane {

inline constexpr std::string_view verdict_socket_name = "verdicts.sock"; // in the run directory
inline constexpr std::size_t verdict_message_limit_bytes = 72 << 10;

// What the policy needs to know of a connection besides its addresses and ports.
struct TlsMetadata {
	using Handshake = inspection::Server::Handshake;

	bool is_known = false; // false: its first bytes were not seen, and the other members mean nothing
	inspection::Protocol protocol = inspection::Protocol::other;
	Handshake handshake = Handshake::unseen;
	bool is_granted = false;    // as in Selection::is_granted()
	std::int64_t allowed_s = 0; // Unix time of its verdict; its certificate need only be valid then
	std::string name = {};
	std::string chain = {}; // a certificate_list (base/tls/handshake.h)

	bool operator==(const TlsMetadata &) const = default;
};

struct TlsQuestion {
	std::uint64_t id = 0;
	nw_tuple tuple = {};
	bool is_recheck = false; // The connection is open, so nothing more can be learnt about it.
	TlsMetadata metadata = {};
};

struct TlsAnswer {
	std::uint64_t id = 0;
	nw_tuple tuple = {};
	inspection::Verdict verdict = {}; // The step is allow, deny or needs_certificate.
	std::uint32_t generation = 0;
	bool is_granted = false;
	std::int64_t now_s = 0;
	std::string probed_chain = {}; // if the verdict needed a probe

	// Adds what the proxy has found out.
	void complete(TlsMetadata &metadata) const;
};

[[nodiscard]] std::string encode(const TlsQuestion &question);
[[nodiscard]] std::string encode(const TlsAnswer &answer);
[[nodiscard]] std::optional<TlsQuestion> decode_question(std::string_view message);
[[nodiscard]] std::optional<TlsAnswer> decode_answer(std::string_view message);

} // namespace neuwerk::dataplane
