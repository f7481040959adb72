// Enrolment on the wire, version 2 (§2.3 upgraded as §3.3): what both ends compute alike. Pure.
//
//   joiner ─ JoinRequest ─► any node: identity, CSR, an ephemeral X25519 key, HMAC under a bootstrap token
//   joiner ◄─ JoinReply ─── the server's ephemeral key, and certificate, CA and members, encrypted
//
// The payload's key needs the token and one of the two ephemeral private keys: a recording stays closed to
// who learns the token later (forward secrecy), and who has no token learns nothing and forges nothing.
//
//   M          = LP(node id, 16 bytes) | LP(endpoint) | LP(nonce) | LP(csr) | LP(kid) | LP(role) |
//   LP(version)
//                | LP(feature level) | LP(instance id, 16 bytes) | LP(incarnation) | LP(client_x25519)
//                | LP(timestamp_ms)                                       numbers: 8 bytes, big-endian
//   psk_hmac   = HMAC-SHA256(token, request context | M)
//   T          = transcript context | M | LP(psk_hmac) | LP(server_x25519)
//   key        = HKDF-SHA256(ikm LP(token) | X25519 secret, salt SHA-256(T), info key context), 32 bytes
//   payload    = ChaCha20-Poly1305(key, payload_nonce, aad T)
//   response_hmac = HMAC-SHA256(token, response context | T | LP(payload) | LP(payload_nonce))
#pragma once

#include "base/result.h"
#include "cluster/pki/pki.h"
#include "base/crypto/seal.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace neuwerk::cluster {

inline constexpr std::uint32_t join_version = 2;
inline constexpr std::size_t join_nonce_bytes = 16;
inline constexpr std::size_t member_limit_count = 64; // in one reply

// The fields as they arrive (proto/neuwerk/v1/join.proto): nothing is checked yet.
struct JoinRequest {
	std::string node_id;
	std::string endpoint;
	std::string csr;
	std::string kid;
	std::string nonce;
	std::string psk_hmac;
	std::string role;
	std::uint32_t version = 0;
	std::uint32_t feature_level = 0;
	std::string instance_id;
	std::uint64_t incarnation = 0;
	std::string client_x25519;
	std::int64_t timestamp_ms = 0;
};

struct JoinReply {
	std::string encrypted_payload;
	std::string payload_nonce;
	std::string response_hmac;
	std::string server_x25519;
};

// A request whose every field has the right form, but for its CSR: that is read only for who has the token.
// The strings are canonical: ids and host in lower case, an address as inet_ntop(3) writes it.
struct CheckedRequest {
	std::string node_id;
	std::string instance_id;
	std::string host; // of the endpoint
	Role role;
};
// Fails with invalid_argument; `what` names the field. It does not look at version and HMAC.
[[nodiscard]] Result<CheckedRequest> check_request(const JoinRequest &request);

// M. `request` has passed check_request().
[[nodiscard]] std::string join_message_of(const JoinRequest &request);
[[nodiscard]] std::string request_hmac(std::string_view token, std::string_view message);

// What the joiner learns.
struct KnownMember {
	std::string node_id;
	std::uint64_t raft_id;
	std::string endpoint;
	std::string join_endpoint = {}; // from its record; not in a reply
};
struct JoinPayload {
	std::string certificate_pem;
	std::string ca_pem;
	std::string cluster_id;
	std::uint64_t raft_id;
	std::vector<KnownMember> members; // active and pending voters, including the one that answers
};
[[nodiscard]] std::string encode(const JoinPayload &payload);
[[nodiscard]] Result<JoinPayload> decode_payload(std::string_view bytes); // invalid_argument

// The server's half. Fails with invalid_argument for an X25519 key of small order.
[[nodiscard]] Result<JoinReply> seal_reply(const JoinRequest &request, std::string_view token,
					   const crypto::AgreementKey &server_key,
					   const JoinPayload &payload);
// The joiner's half: the HMAC first, then decryption. Fails with unauthenticated: the answer is not from a
// node that knows the token, or not to this request.
[[nodiscard]] Result<JoinPayload> open_reply(const JoinRequest &request, std::string_view token,
					     std::string_view client_private_key, const JoinReply &reply);

} // namespace neuwerk::cluster
