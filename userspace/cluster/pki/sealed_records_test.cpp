// Tests that a ciphertext is bound to its record, and that token rotation never loses the root key.
#include "cluster/pki/sealed_records.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "cluster/pki/framing.h"
#include "cluster/pki/roles.h"
#include "base/crypto/crypto.h"
#include "base/crypto/pki.h"
#include "base/crypto/seal.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::cluster;

namespace {

constexpr std::int64_t now_ms = 1'800'000'000'000;
const std::string node_id = "0f8fad5b-d9cb-469f-a165-70867728950e";

state::Record record(std::string key, std::string value, std::uint64_t revision = 1)
{
	return {std::move(key), std::move(value), revision, 1, now_ms};
}

BootstrapToken token(std::string kid, char fill = 't')
{
	return {std::move(kid), std::string(32, fill), {}, {}, {}, {}};
}

// Returns the Store's content after the operations.
std::vector<state::Record> applied(std::vector<state::Record> records,
				   const std::vector<state::Operation> &operations)
{
	for (const auto &operation : operations) {
		if (operation.kind == state::Operation::Kind::require_revision)
			continue;
		std::uint64_t revision = 1;
		std::erase_if(records, [&](const state::Record &old) {
			if (old.key == operation.key)
				revision = old.revision + 1;
			return old.key == operation.key;
		});
		if (operation.kind == state::Operation::Kind::put)
			records.push_back(record(operation.key, operation.value, revision));
	}
	return records;
}

} // namespace

TEST_CASE("a sealed record opens under its key path and revision, and its value does not show the secret")
{
	const RootKey root = RootKey::random();
	const std::string value = seal_record(root, "ca/key", 3, "secret");
	CHECK(!value.contains("secret"));
	CHECK(open_record(root, record("ca/key", value, 3)) == "secret");
	CHECK(seal_record(root, "ca/key", 3, "secret") != value);
}

TEST_CASE("every record has a key of its own: HKDF-SHA256 of the root key for its path")
{
	const RootKey root = RootKey::random();
	json_fields::Reader fields(seal_record(root, "ca/key", 3, "secret"), "test");
	const std::string nonce = fields.decoded("nonce", crypto::from_base64);
	const std::string sealed = fields.decoded("sealed", crypto::from_base64);
	REQUIRE(fields.check());
	const std::string associated = framed("ca/key") + big_endian(3);
	const auto open_for = [&](std::string_view path) {
		const std::string key = crypto::hkdf_sha256(
			"", root.bytes(), "neuwerk sealed record v1" + framed(path), root_key_bytes);
		return crypto::aead_open(key, nonce, associated, sealed, crypto::Cipher::aes_256_gcm);
	};
	CHECK(open_for("ca/key") == "secret");
	CHECK_FALSE(open_for("auth/api_keys"));
}

TEST_CASE("envelopes that are swapped between records, or put back from the past, are refused")
{
	const RootKey root = RootKey::random();
	const std::string key_value = seal_record(root, "ca/key", 1, "secret");
	const std::string other_value = seal_record(root, "auth/api_keys", 1, "other");
	for (const auto &wrong : {record("ca/key", other_value), record("auth/api_keys", key_value),
				  record("ca/key", key_value, 2)}) {
		const auto opened = open_record(root, wrong);
		REQUIRE_FALSE(opened);
		CHECK(opened.error().kind == ErrorKind::corrupt);
		CHECK(opened.error().what.starts_with("sealed record: " + wrong.key));
	}
	CHECK_FALSE(open_record(RootKey::random(), record("ca/key", key_value)));
}

TEST_CASE("a sealed record with any byte altered does not open")
{
	const RootKey root = RootKey::random();
	const std::string value = seal_record(root, "k", 1, "secret");
	for (std::size_t i = 0; i < value.size(); i++) {
		std::string altered = value;
		altered[i] = static_cast<char>(altered[i] ^ 1);
		const auto opened = open_record(root, record("k", altered));
		REQUIRE_FALSE(opened);
		CHECK(opened.error().kind == ErrorKind::corrupt);
	}
	for (const char *nonsense : {"", "{}", "[]", R"({"v":2,"nonce":"","sealed":""})"})
		CHECK(open_record(root, record("k", nonsense)).error().kind == ErrorKind::corrupt);
}

TEST_CASE("a secret is written over the revision that was read, and is sealed for the next one")
{
	const RootKey root = RootKey::random();
	const auto operations = put_sealed(root, "k", 4, "secret");
	REQUIRE(operations.size() == 2);
	CHECK(operations[0].kind == state::Operation::Kind::require_revision);
	CHECK(operations[0].revision == 4);
	CHECK(open_record(root, record("k", operations[1].value, 5)) == "secret");
}

TEST_CASE("a node's copy of the root key opens with its key and under its id alone")
{
	const RootKey root = RootKey::random();
	for (const crypto::KeyType type : {crypto::KeyType::p256, crypto::KeyType::ed25519}) {
		const std::string key = crypto::generate_private_key(type);
		const auto value = root_key_for_node(root, node_id, crypto::public_key_of(key).value());
		REQUIRE(value);
		const auto opened = root_key_of_node(node_id, key, *value);
		REQUIRE(opened);
		CHECK(opened->bytes() == root.bytes());
		CHECK_FALSE(root_key_of_node("another", key, *value));
		const auto stranger = root_key_of_node(node_id, crypto::generate_private_key(type), *value);
		REQUIRE_FALSE(stranger);
		CHECK(stranger.error().kind == ErrorKind::corrupt);
	}
	CHECK_FALSE(root_key_of_node(node_id, "no key", "no value"));
}

TEST_CASE("a token's copy of the root key opens with that token alone")
{
	const RootKey root = RootKey::random();
	const std::string value = root_key_for_token(root, token("k1"));
	CHECK(root_key_of_token(token("k1"), value)->bytes() == root.bytes());
	CHECK_FALSE(root_key_of_token(token("k1", 'x'), value));
	CHECK_FALSE(root_key_of_token(token("k2"), value)); // another record's
}

TEST_CASE("a bootstrap token is rotated: add, reseal, drop; the new one alone opens the root key")
{
	const RootKey root = RootKey::random();
	BootstrapTokens file{{token("old")}, {}};
	std::vector<state::Record> copies = applied({}, plan_reseal(root, file, {}).operations);
	REQUIRE(copies.size() == 1);

	file.tokens.push_back(token("recent", 'n'));
	const auto reseal = plan_reseal(root, file, copies);
	CHECK(reseal.sealed_kids == std::vector<std::string>{"recent"});
	CHECK(reseal.kept_kids == std::vector<std::string>{"old"});
	copies = applied(copies, reseal.operations);

	const auto drop = plan_drop(file, "old", copies, now_ms);
	REQUIRE(drop);
	copies = applied(copies, *drop);
	REQUIRE(copies.size() == 1);
	CHECK(root_key_of_token(file.tokens[1], copies[0].value)->bytes() == root.bytes());
}

TEST_CASE("a token whose secret has changed gets a new copy, guarded by the revision")
{
	const RootKey root = RootKey::random();
	const auto copies = applied({}, plan_reseal(root, {{token("k")}, {}}, {}).operations);
	const auto reseal = plan_reseal(root, {{token("k", 'x')}, {}}, copies);
	CHECK(reseal.sealed_kids == std::vector<std::string>{"k"});
	REQUIRE(reseal.operations.size() == 2);
	CHECK(reseal.operations[0].revision == 1);
}

TEST_CASE("a kid in use is not dropped, and the error gives the reason")
{
	const RootKey root = RootKey::random();
	const BootstrapTokens file{{token("a"), token("b", 'b')}, {}}; // b is current
	const auto copies = applied({}, plan_reseal(root, file, {}).operations);
	const auto reason = [&](const BootstrapTokens &tokens, std::string_view kid,
				const std::vector<state::Record> &records) {
		const auto drop = plan_drop(tokens, kid, records, now_ms);
		REQUIRE_FALSE(drop);
		return drop.error();
	};
	CHECK(reason(file, "b", copies).what ==
	      "bootstrap token: kid 'b' is in use: it is the current token: add a new one to the file first");
	CHECK(reason(file, "c", copies).kind == ErrorKind::not_found);

	auto with_envelope = copies;
	with_envelope.push_back(record("http/ca/envelope", R"({"kid":"a","salt":""})"));
	CHECK(reason(file, "a", with_envelope).what.contains("http/ca/envelope"));

	// b's copy is missing, or does not open with the file: a is the last that does.
	const std::vector only_a{copies[0].key.ends_with("/a") ? copies[0] : copies[1]};
	CHECK(reason(file, "a", only_a).what.contains("no other token"));
	const BootstrapTokens changed{{token("a"), token("b", 'x')}, {}};
	CHECK(reason(changed, "a", copies).what.contains("no other token"));
}

TEST_CASE(
	"a token for data planes gets no copy of the root key, unless no other token could restore a backup")
{
	const RootKey root = RootKey::random();
	BootstrapToken planes = token("planes", 'p');
	planes.roles = {Role::data_plane, Role::relay};
	const BootstrapTokens file{{token("members"), planes}, {}};
	const auto reseal = plan_reseal(root, file, {});
	CHECK(reseal.sealed_kids == std::vector<std::string>{"members"});
	CHECK(applied({}, reseal.operations).size() == 1);

	CHECK(plan_reseal(root, {{planes}, {}}, {}).operations.empty());

	// A stored copy goes with the first reseal that leaves another one.
	auto copies = applied({}, plan_reseal(root, {{token("planes", 'p')}, {}}, {}).operations);
	REQUIRE(copies.size() == 1);
	CHECK_FALSE(plan_drop(file, "planes", copies, now_ms));
	CHECK(plan_reseal(root, {{planes}, {}}, copies).operations.empty());
	copies = applied(copies, plan_reseal(root, file, copies).operations);
	REQUIRE(copies.size() == 1);
	CHECK_FALSE(root_key_of_token(planes, copies.front().value));
}
