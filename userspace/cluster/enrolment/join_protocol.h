// Defines version 2 of the join protocol, as pure functions that both ends share.
//
//   joiner ─ JoinRequest ─► any node: identity, CSR, an ephemeral X25519 key, HMAC under a bootstrap token
//   joiner ◄─ JoinReply ─── the server's ephemeral key, and certificate, CA and members, encrypted
//
// The payload key needs the token and one of the two ephemeral private keys. Learning the token later does
// not decrypt a recording (forward secrecy). Without the token, an attacker can neither decrypt nor forge.
//
//   M          = LP(node id, 16 bytes) | LP(endpoint) | LP(nonce) | LP(csr) | LP(kid) | LP(role)
//                | LP(version) | LP(feature level) | LP(instance id, 16 bytes) | LP(incarnation)
//                | LP(client_x25519) | LP(timestamp_ms)                   numbers: 8 bytes, big-endian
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

// A request whose fields are well-formed. The CSR is excluded: it is parsed only after the token check. The
// strings are canonical: ids and host in lower case, an address as inet_ntop(3) writes it.
struct CheckedRequest {
	std::string node_id;
	std::string instance_id;
	std::string host; // of the endpoint
	Role role;
};
// Fails with invalid_argument; `what` names the field. It does not look at version and HMAC.
[[nodiscard]] Result<CheckedRequest> check_request(const JoinRequest &request);

// Returns M, as defined above. `request` must have passed check_request().
[[nodiscard]] std::string join_message_of(const JoinRequest &request);
[[nodiscard]] std::string request_hmac(std::string_view token, std::string_view message);

// A member, as the reply describes it to the joiner.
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

// Runs on the server. Fails with invalid_argument for an X25519 key of small order.
[[nodiscard]] Result<JoinReply> seal_reply(const JoinRequest &request, std::string_view token,
					   const crypto::AgreementKey &server_key,
					   const JoinPayload &payload);
// Runs on the joiner: verifies the HMAC, then decrypts. Fails with unauthenticated if the sender does not
// know the token, or the reply belongs to another request.
[[nodiscard]] Result<JoinPayload> open_reply(const JoinRequest &request, std::string_view token,
					     std::string_view client_private_key, const JoinReply &reply);

} // namespace neuwerk::cluster
