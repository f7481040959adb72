// Any bytes as a join request, its CSR, a payload, a token file or a record: nothing crashes, what is
// accepted has the form that it must have, and what decodes encodes to the same bytes.
//
// Byte 0 chooses; the rest is frames (LP of §2.3) or text.
#include "base/node_endpoint.h"
#include "base/timestamps.h"
#include "cluster/enrolment/join_protocol.h"
#include "cluster/pki/bootstrap_tokens.h"
#include "cluster/pki/framing.h"
#include "base/crypto/crypto.h"
#include "base/crypto/pki.h"

#include <cstdint>
#include <cstdlib>
#include <string>
#include <string_view>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

void require(bool holds)
{
	if (!holds)
		std::abort();
}

std::string next_of(FrameReader &frames)
{
	return std::string(frames.next().value_or(""));
}

void check_request_of(std::string_view bytes)
{
	FrameReader frames(bytes);
	JoinRequest request;
	for (std::string JoinRequest::*field :
	     {&JoinRequest::node_id, &JoinRequest::endpoint, &JoinRequest::csr, &JoinRequest::kid,
	      &JoinRequest::nonce, &JoinRequest::psk_hmac, &JoinRequest::role, &JoinRequest::instance_id,
	      &JoinRequest::client_x25519})
		request.*field = next_of(frames);
	request.incarnation = number_of(next_of(frames)).value_or(0);
	const std::string message = join_message_of(request);
	require(request_hmac("token", message) != request_hmac("other", message));
	const auto checked = check_request(request);
	if (!checked) {
		require(checked.error().kind == ErrorKind::invalid_argument);
		return;
	}
	require(crypto::canonical_uuid(checked->node_id) == checked->node_id);
	require(!checked->host.empty() && request.nonce.size() == join_nonce_bytes);
	require(message.find(request.endpoint) != std::string::npos);
	// A key of small order is refused; every other seals an answer that nobody else opens.
	const auto server = crypto::generate_agreement_key();
	const JoinPayload payload{"certificate", "ca", checked->node_id, 1, {}};
	const auto reply = seal_reply(request, "token", server, payload);
	if (reply)
		require(!open_reply(request, "token", server.private_key, *reply) ||
			server.public_key == request.client_x25519);
}

void check_csr(std::string_view der)
{
	const auto facts = crypto::read_request(der);
	if (!facts)
		return;
	require(!facts->public_key.empty());
	for (const auto &name : facts->names)
		require(!name.empty() && name.find('\0') == std::string::npos);
}

void check_payload(std::string_view bytes)
{
	const auto payload = decode_payload(bytes);
	require(!payload || encode(*payload) == bytes);
}

void check_tokens(std::string_view text)
{
	const auto tokens = parse_bootstrap_tokens(text);
	if (!tokens) {
		require(tokens.error().kind == ErrorKind::invalid_argument);
		return;
	}
	require(tokens->tokens.size() <= token_limit_count);
	const auto current = tokens->current(1'800'000'000'000);
	require(!current || (tokens->find(current->kid) && !current->secret.empty()));
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t *bytes, std::size_t count)
{
	if (count == 0)
		return 0;
	const std::string_view rest(reinterpret_cast<const char *>(bytes) + 1, count - 1);
	switch (bytes[0] % 5) {
	case 0:
		check_request_of(rest);
		break;
	case 1:
		check_csr(rest);
		break;
	case 2:
		check_payload(rest);
		break;
	case 3:
		check_tokens(rest);
		break;
	default:
		(void)parse_node_endpoint(rest);
		(void)parse_time_ms(rest);
	}
	return 0;
}
