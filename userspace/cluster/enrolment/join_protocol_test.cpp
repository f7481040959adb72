// Tests that only the requester can decrypt a reply, and that a recording plus the token is not enough.
#include "cluster/enrolment/join_protocol.h"

#include "cluster/enrolment/enrolment_fixture.h"
#include "cluster/pki/framing.h"
#include "base/crypto/seal.h"

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

const JoinPayload payload{"certificate",
			  "ca",
			  "67e55044-10b1-426f-9247-bb680e5fe0c8",
			  UINT64_MAX - 7,
			  {{"0f8fad5b-d9cb-469f-a165-70867728950e", 3, "192.0.2.1:9600"}}};
const std::string token(32, 't');

struct Exchange {
	crypto::AgreementKey client = crypto::generate_agreement_key();
	crypto::AgreementKey server = crypto::generate_agreement_key();
	JoinRequest request;
	JoinReply reply;

	Exchange()
	{
		const TestCluster cluster;
		request = cluster.attempt(TestCluster::joiner()).request();
		request.client_x25519 = client.public_key;
		request.psk_hmac = request_hmac(token, join_message_of(request));
		reply = seal_reply(request, token, server, payload).value();
	}
};

} // namespace

TEST_CASE("frames have an eight-byte big-endian length, and a wrong length is detected")
{
	CHECK(framed("ab") == std::string("\0\0\0\0\0\0\0\2ab", 10));
	const std::string joined = framed("") + framed("abc");
	FrameReader reader(joined);
	CHECK(reader.next() == "");
	CHECK(reader.next() == "abc");
	CHECK(reader.is_at_end());
	CHECK_FALSE(reader.next());
	for (const std::string &lie : {std::string("\0\0\0", 3), std::string("\0\0\0\0\0\0\0\3ab", 10),
				       std::string("\xff\xff\xff\xff\xff\xff\xff\xff", 8) + "ab"}) {
		FrameReader lying(lie);
		CHECK_FALSE(lying.next());
	}
}

TEST_CASE("a payload survives its encoding, and what is cut or overlong does not decode")
{
	const std::string bytes = encode(payload);
	const auto decoded = decode_payload(bytes);
	REQUIRE(decoded);
	CHECK(encode(*decoded) == bytes);
	CHECK(decoded->raft_id == payload.raft_id);
	CHECK(decoded->members[0].endpoint == "192.0.2.1:9600");
	// A payload that is cut just before its member is valid.
	const std::size_t without_members = encode({"certificate", "ca", payload.cluster_id, 1, {}}).size();
	for (std::size_t i = 0; i < bytes.size(); i++) {
		CAPTURE(i);
		CHECK(decode_payload(bytes.substr(0, i)).has_value() == (i == without_members));
	}
	JoinPayload crowded = payload;
	crowded.members.assign(member_limit_count + 1, payload.members[0]);
	CHECK_FALSE(decode_payload(encode(crowded)));
}

TEST_CASE("the joiner opens its answer with the token and its ephemeral key")
{
	const Exchange exchange;
	const auto opened = open_reply(exchange.request, token, exchange.client.private_key, exchange.reply);
	REQUIRE(opened);
	CHECK(encode(*opened) == encode(payload));
	CHECK(!exchange.reply.encrypted_payload.contains("certificate"));
}

TEST_CASE("a recording of request and answer does not open with the token alone: forward secrecy")
{
	const Exchange exchange;
	// An attacker who learns the token later passes the HMAC, but lacks both ephemeral private keys.
	for (int i = 0; i < 3; i++)
		CHECK_FALSE(open_reply(exchange.request, token, crypto::generate_agreement_key().private_key,
				       exchange.reply));
	// Every key that the recording and the token alone give, tried in the shared secret's place.
	const std::string transcript =
		text("neuwerk join transcript v2", join_message_of(exchange.request),
		     framed(exchange.request.psk_hmac), framed(exchange.reply.server_x25519));
	for (const std::string &guess : {std::string(), std::string(32, '\0'), token,
					 exchange.request.client_x25519, exchange.reply.server_x25519}) {
		const std::string key = crypto::hkdf_sha256(crypto::sha256(transcript), framed(token) + guess,
							    "neuwerk join key v2", 32);
		CHECK_FALSE(crypto::aead_open(key, exchange.reply.payload_nonce, transcript,
					      exchange.reply.encrypted_payload));
	}
	// The same derivation works with the secret, so the guesses above failed only because they lacked it.
	const std::string shared =
		crypto::agree(exchange.server.private_key, exchange.request.client_x25519).value();
	const std::string key = crypto::hkdf_sha256(crypto::sha256(transcript), framed(token) + shared,
						    "neuwerk join key v2", 32);
	CHECK(crypto::aead_open(key, exchange.reply.payload_nonce, transcript,
				exchange.reply.encrypted_payload) == encode(payload));
}

TEST_CASE("an answer does not fit another request, another token, or with any part altered")
{
	const Exchange exchange;
	const Exchange other;
	const auto open = [&](const JoinRequest &request, std::string_view with, const JoinReply &reply) {
		const auto opened = open_reply(request, with, exchange.client.private_key, reply);
		return opened ? ErrorKind::internal : opened.error().kind;
	};
	CHECK(open(other.request, token, exchange.reply) == ErrorKind::unauthenticated);
	CHECK(open(exchange.request, std::string(32, 'x'), exchange.reply) == ErrorKind::unauthenticated);
	CHECK(open(exchange.request, token, other.reply) == ErrorKind::unauthenticated);
	for (std::string JoinReply::*part : {&JoinReply::encrypted_payload, &JoinReply::payload_nonce,
					     &JoinReply::response_hmac, &JoinReply::server_x25519}) {
		JoinReply altered = exchange.reply;
		(altered.*part)[0] = static_cast<char>((altered.*part)[0] ^ 1);
		CHECK(open(exchange.request, token, altered) == ErrorKind::unauthenticated);
		(altered.*part).clear();
		CHECK(open(exchange.request, token, altered) == ErrorKind::unauthenticated);
	}
}

TEST_CASE("the message of a request keeps its fields apart")
{
	const Exchange exchange;
	JoinRequest moved = exchange.request;
	moved.kid += moved.role.substr(0, 1);
	moved.role.erase(0, 1);
	CHECK(join_message_of(moved) != join_message_of(exchange.request));
}
