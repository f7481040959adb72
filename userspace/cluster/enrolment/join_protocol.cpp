// Validates, hashes, encrypts and decrypts join messages.
#include "cluster/enrolment/join_protocol.h"

#include "base/node_endpoint.h"
#include "base/text.h"
#include "cluster/pki/pki.h"
#include "base/crypto/crypto.h"
#include "base/crypto/pki.h"

namespace neuwerk::cluster {

namespace {

constexpr std::string_view request_context = "neuwerk join request v2";
constexpr std::string_view response_context = "neuwerk join response v2";
constexpr std::string_view transcript_context = "neuwerk join transcript v2";
constexpr std::string_view key_context = "neuwerk join key v2";
constexpr std::size_t hmac_bytes = 32;
constexpr std::size_t x25519_bytes = 32;
constexpr std::size_t key_bytes = 32;
constexpr std::size_t payload_nonce_bytes = 12;
constexpr std::size_t endpoint_limit_bytes = 300; // a host name, brackets, a colon and a port

std::unexpected<Error> wrong(std::string_view field, std::string_view why)
{
	return fail(ErrorKind::invalid_argument, text("join request: ", field, ": ", why));
}

std::string transcript_of(const JoinRequest &request, std::string_view server_x25519)
{
	return text(transcript_context, join_message_of(request), framed(request.psk_hmac),
		    framed(server_x25519));
}

std::string payload_key(std::string_view token, std::string_view shared, std::string_view transcript)
{
	std::string material = framed(token).append(shared);
	std::string key = crypto::hkdf_sha256(crypto::sha256(transcript), material, key_context, key_bytes);
	crypto::wipe(material);
	return key;
}

std::string response_hmac(std::string_view token, std::string_view transcript, const JoinReply &reply)
{
	return crypto::hmac_sha256(token, text(response_context, transcript, framed(reply.encrypted_payload),
					       framed(reply.payload_nonce)));
}

} // namespace

Result<CheckedRequest> check_request(const JoinRequest &request)
{
	const auto node_id = crypto::canonical_uuid(request.node_id);
	if (!node_id || (*node_id)[14] != '4')
		return wrong("node_id", "not a version 4 UUID");
	if (request.endpoint.size() > endpoint_limit_bytes)
		return wrong("endpoint", "too long");
	auto endpoint = parse_node_endpoint(request.endpoint);
	if (!endpoint)
		return wrong("endpoint", endpoint.error().what);
	if (request.kid.empty() || request.kid.size() > kid_limit_bytes)
		return wrong("kid", text(request.kid.size(), " bytes, not 1 to ", kid_limit_bytes));
	if (request.nonce.size() != join_nonce_bytes)
		return wrong("nonce", text(request.nonce.size(), " bytes, not ", join_nonce_bytes));
	if (request.psk_hmac.size() != hmac_bytes)
		return wrong("psk_hmac", text(request.psk_hmac.size(), " bytes, not ", hmac_bytes));
	if (request.client_x25519.size() != x25519_bytes)
		return wrong("client_x25519",
			     text(request.client_x25519.size(), " bytes, not ", x25519_bytes));
	const auto role = role_of(request.role);
	if (!role)
		return wrong("role", "neither voter, data_plane nor relay");
	const auto instance_id = crypto::canonical_uuid(request.instance_id);
	if (!instance_id)
		return wrong("instance_id", "not a UUID");
	if (request.incarnation == 0)
		return wrong("incarnation", "0 is none");
	if (request.csr.empty() || request.csr.size() > crypto::request_limit_bytes)
		return wrong("csr",
			     text(request.csr.size(), " bytes, not 1 to ", crypto::request_limit_bytes));
	return CheckedRequest{*node_id, *instance_id, std::move(endpoint->host), *role};
}

std::string join_message_of(const JoinRequest &request)
{
	const auto uuid = [](const std::string &id) {
		const auto canonical = crypto::canonical_uuid(id);
		return framed(canonical ? uuid_bytes_of(*canonical) : "");
	};
	const auto number = [](std::uint64_t value) { return framed(big_endian(value)); };
	return text(uuid(request.node_id), framed(request.endpoint), framed(request.nonce),
		    framed(request.csr), framed(request.kid), framed(request.role), number(request.version),
		    number(request.feature_level), uuid(request.instance_id), number(request.incarnation),
		    framed(request.client_x25519), number(static_cast<std::uint64_t>(request.timestamp_ms)));
}

std::string request_hmac(std::string_view token, std::string_view message)
{
	return crypto::hmac_sha256(token, text(request_context, message));
}

std::string encode(const JoinPayload &payload)
{
	std::string bytes =
		text(framed(payload.certificate_pem), framed(payload.ca_pem),
		     framed(uuid_bytes_of(payload.cluster_id)), framed(big_endian(payload.raft_id)));
	for (const auto &member : payload.members)
		bytes += text(framed(uuid_bytes_of(member.node_id)), framed(big_endian(member.raft_id)),
			      framed(member.endpoint));
	return bytes;
}

Result<JoinPayload> decode_payload(std::string_view bytes)
{
	const auto malformed = [] {
		return fail(ErrorKind::invalid_argument, "join reply: its payload is malformed");
	};
	FrameReader frames(bytes);
	const auto uuid = [](std::optional<std::string_view> field) {
		const bool has_length = field && field->size() == 16;
		return has_length ? crypto::canonical_uuid(crypto::to_hex(*field)) : std::nullopt;
	};
	const auto number = [](std::optional<std::string_view> field) {
		return field ? number_of(*field) : std::nullopt;
	};
	const auto certificate = frames.next();
	const auto ca = frames.next();
	const auto cluster_id = uuid(frames.next());
	const auto raft_id = number(frames.next());
	if (!certificate || !ca || !cluster_id || !raft_id)
		return malformed();
	JoinPayload payload{std::string(*certificate), std::string(*ca), *cluster_id, *raft_id, {}};
	while (!frames.is_at_end()) {
		const auto node_id = uuid(frames.next());
		const auto member_raft_id = number(frames.next());
		const auto endpoint = frames.next();
		if (!node_id || !member_raft_id || !endpoint || payload.members.size() == member_limit_count)
			return malformed();
		payload.members.push_back({*node_id, *member_raft_id, std::string(*endpoint)});
	}
	return payload;
}

Result<JoinReply> seal_reply(const JoinRequest &request, std::string_view token,
			     const crypto::AgreementKey &server_key, const JoinPayload &payload)
{
	auto shared = crypto::agree(server_key.private_key, request.client_x25519);
	if (!shared)
		return wrong("client_x25519", shared.error().what);
	JoinReply reply;
	reply.server_x25519 = server_key.public_key;
	reply.payload_nonce = crypto::random_bytes(payload_nonce_bytes);
	const std::string transcript = transcript_of(request, reply.server_x25519);
	std::string key = payload_key(token, *shared, transcript);
	reply.encrypted_payload = crypto::aead_seal(key, reply.payload_nonce, transcript, encode(payload));
	reply.response_hmac = response_hmac(token, transcript, reply);
	crypto::wipe(key);
	crypto::wipe(*shared);
	return reply;
}

Result<JoinPayload> open_reply(const JoinRequest &request, std::string_view token,
			       std::string_view client_private_key, const JoinReply &reply)
{
	const auto not_genuine = [] {
		return fail(ErrorKind::unauthenticated,
			    "join reply: it is not from a node that knows the token, or not to this request");
	};
	const std::string transcript = transcript_of(request, reply.server_x25519);
	if (!crypto::equal_in_constant_time(response_hmac(token, transcript, reply), reply.response_hmac))
		return not_genuine();
	auto shared = crypto::agree(client_private_key, reply.server_x25519);
	if (!shared || reply.payload_nonce.size() != payload_nonce_bytes)
		return not_genuine();
	std::string key = payload_key(token, *shared, transcript);
	auto opened = crypto::aead_open(key, reply.payload_nonce, transcript, reply.encrypted_payload);
	crypto::wipe(key);
	crypto::wipe(*shared);
	if (!opened)
		return not_genuine();
	return decode_payload(*opened);
}

} // namespace neuwerk::cluster
