// Encrypts and decrypts records and the copies of the root key.
#include "cluster/pki/sealed_records.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "cluster/pki/framing.h"
#include "base/crypto/crypto.h"
#include "base/crypto/pki.h"
#include "base/crypto/seal.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

constexpr std::int64_t format = 1;
constexpr std::size_t nonce_bytes = 12;
constexpr std::size_t salt_bytes = 32;
// Labels keep one use of a key apart from every other; they never change.
constexpr std::string_view record_label = "neuwerk sealed record v1";
constexpr std::string_view node_label = "neuwerk root key for a node v1";
constexpr std::string_view token_label = "neuwerk root key for a token v1";

std::string record_key(const RootKey &root, std::string_view key)
{
	return crypto::hkdf_sha256({}, root.bytes(), text(record_label, framed(key)), root_key_bytes);
}

std::string record_binding(std::string_view key, std::uint64_t revision)
{
	return framed(key) + big_endian(revision);
}

std::string node_copy_key(std::string_view node_id)
{
	return text(key::node_root_keys, node_id);
}

std::string token_copy_key(std::string_view kid)
{
	return text(key::token_root_keys, kid);
}

std::unexpected<Error> does_not_open(std::string_view key, std::string_view cause)
{
	return fail(ErrorKind::corrupt, text("sealed record: ", key, ": it does not open: ", cause));
}

} // namespace

RootKey RootKey::random()
{
	return RootKey(crypto::random_bytes(root_key_bytes));
}

Result<RootKey> RootKey::of(std::string bytes)
{
	if (bytes.size() != root_key_bytes)
		return fail(ErrorKind::corrupt,
			    text("cluster root key: ", bytes.size(), " bytes, not ", root_key_bytes));
	return RootKey(std::move(bytes));
}

RootKey::~RootKey()
{
	crypto::wipe(bytes_);
}

std::string seal_record(const RootKey &root, std::string_view key, std::uint64_t revision,
			std::string_view secret)
{
	const std::string nonce = crypto::random_bytes(nonce_bytes);
	std::string derived = record_key(root, key);
	const std::string sealed = crypto::aead_seal(derived, nonce, record_binding(key, revision), secret,
						     crypto::Cipher::aes_256_gcm);
	crypto::wipe(derived);
	return json_fields::Writer()
		.set("v", format)
		.set("nonce", crypto::to_base64(nonce))
		.set("sealed", crypto::to_base64(sealed))
		.json();
}

Result<std::string> open_record(const RootKey &root, const state::Record &record)
{
	json_fields::Reader fields(record.value, text("sealed record: ", record.key));
	const std::string nonce = fields.decoded("nonce", crypto::from_base64);
	const std::string sealed = fields.decoded("sealed", crypto::from_base64);
	if (fields.number("v") != format || nonce.size() != nonce_bytes)
		fields.refuse("v");
	NW_TRY(fields.check());
	std::string derived = record_key(root, record.key);
	auto opened = crypto::aead_open(derived, nonce, record_binding(record.key, record.revision), sealed,
					crypto::Cipher::aes_256_gcm);
	crypto::wipe(derived);
	if (!opened)
		return does_not_open(record.key, "another root key, the seal of another record or revision, "
						 "or altered bytes");
	return std::move(*opened);
}

std::vector<state::Operation> put_sealed(const RootKey &root, std::string_view key, std::uint64_t revision,
					 std::string_view secret)
{
	return {state::require(std::string(key), revision),
		state::put(std::string(key), seal_record(root, key, revision + 1, secret))};
}

Result<std::string> root_key_for_node(const RootKey &root, std::string_view node_id,
				      std::string_view public_key)
{
	auto sealed = NW_TRY(crypto::seal_to(public_key, node_label, node_copy_key(node_id), root.bytes()));
	return json_fields::Writer()
		.set("v", format)
		.set("public_key_sha256", crypto::to_hex(crypto::sha256(public_key)))
		.set("sealed", crypto::to_base64(sealed))
		.json();
}

Result<RootKey> root_key_of_node(std::string_view node_id, std::string_view key_pem, std::string_view value)
{
	const std::string key = node_copy_key(node_id);
	json_fields::Reader fields(value, text("sealed record: ", key));
	const std::string sealed = fields.decoded("sealed", crypto::from_base64);
	if (fields.number("v") != format)
		fields.refuse("v");
	NW_TRY(fields.check());
	auto opened = crypto::open_sealed(key_pem, node_label, key, sealed);
	if (!opened && opened.error().kind == ErrorKind::corrupt)
		return does_not_open(key, "node.key is not the key that it was sealed to, or altered bytes");
	if (!opened)
		return std::unexpected(std::move(opened.error()));
	return RootKey::of(std::move(*opened));
}

std::string root_key_for_token(const RootKey &root, const BootstrapToken &token)
{
	const std::string salt = crypto::random_bytes(salt_bytes);
	const std::string nonce = crypto::random_bytes(nonce_bytes);
	std::string derived = crypto::hkdf_sha256(salt, token.secret, token_label, root_key_bytes);
	const std::string sealed = crypto::aead_seal(derived, nonce, token_copy_key(token.kid), root.bytes(),
						     crypto::Cipher::aes_256_gcm);
	crypto::wipe(derived);
	return json_fields::Writer()
		.set("v", format)
		.set("kid", token.kid)
		.set("salt", crypto::to_base64(salt))
		.set("nonce", crypto::to_base64(nonce))
		.set("sealed", crypto::to_base64(sealed))
		.json();
}

Result<RootKey> root_key_of_token(const BootstrapToken &token, std::string_view value)
{
	const std::string key = token_copy_key(token.kid);
	json_fields::Reader fields(value, text("sealed record: ", key));
	const std::string salt = fields.decoded("salt", crypto::from_base64);
	const std::string nonce = fields.decoded("nonce", crypto::from_base64);
	const std::string sealed = fields.decoded("sealed", crypto::from_base64);
	if (fields.number("v") != format || nonce.size() != nonce_bytes)
		fields.refuse("v");
	NW_TRY(fields.check());
	std::string derived = crypto::hkdf_sha256(salt, token.secret, token_label, root_key_bytes);
	auto opened = crypto::aead_open(derived, nonce, key, sealed, crypto::Cipher::aes_256_gcm);
	crypto::wipe(derived);
	if (!opened)
		return does_not_open(key, "the token file has another secret under this kid, or altered "
					  "bytes");
	return RootKey::of(std::move(*opened));
}

Reseal plan_reseal(const RootKey &root, const BootstrapTokens &tokens,
		   const std::vector<state::Record> &copies)
{
	// A copy lets its token decrypt every backup, and data planes must not learn the cluster's secrets.
	// An existing copy for their token goes once another token can restore a backup.
	const bool has_voter_token = std::ranges::any_of(
		tokens.tokens, [](const BootstrapToken &token) { return token.may_enrol(Role::voter); });
	Reseal plan;
	for (const auto &token : tokens.tokens) {
		const std::string key = token_copy_key(token.kid);
		std::uint64_t revision = 0;
		bool is_good = false;
		for (const auto &copy : copies) {
			if (copy.key != key)
				continue;
			revision = copy.revision;
			const auto opened = root_key_of_token(token, copy.value);
			is_good = opened && opened->bytes() == root.bytes();
		}
		if (!token.may_enrol(Role::voter)) {
			if (revision != 0 && has_voter_token)
				plan.operations.insert(plan.operations.end(),
						       {state::require(key, revision), state::erase(key)});
			continue;
		}
		if (is_good) {
			plan.kept_kids.push_back(token.kid);
			continue;
		}
		plan.operations.push_back(state::require(key, revision));
		plan.operations.push_back(state::put(key, root_key_for_token(root, token)));
		plan.sealed_kids.push_back(token.kid);
	}
	return plan;
}

Result<std::vector<state::Operation>> plan_drop(const BootstrapTokens &tokens, std::string_view kid,
						const std::vector<state::Record> &records,
						std::int64_t now_ms)
{
	const auto refuse = [kid](std::string_view why) {
		return fail(ErrorKind::conflict, text("bootstrap token: kid '", kid, "' is in use: ", why));
	};
	const std::string own_key = token_copy_key(kid);
	const state::Record *own = nullptr;
	bool another_opens = false;
	for (const auto &record : records) {
		if (record.key == own_key) {
			own = &record;
			continue;
		}
		json_fields::Reader fields(record.value, record.key);
		const std::string named = fields.text_or("kid", "");
		if (named == kid)
			return refuse(text("record ", record.key, " is sealed with it: reseal first"));
		const auto *other = tokens.find(named);
		if (other && record.key == token_copy_key(named) && root_key_of_token(*other, record.value))
			another_opens = true;
	}
	if (!own)
		return fail(ErrorKind::not_found, text("bootstrap token: kid '", kid,
						       "': it has no copy of "
						       "the cluster root key"));
	if (const auto current = tokens.current(now_ms);
	    current && current->kid == kid && current->may_enrol(Role::voter))
		return refuse("it is the current token: add a new one to the file first");
	if (!another_opens)
		return refuse("no other token of the file opens the cluster root key: reseal first");
	return std::vector{state::require(own_key, own->revision), state::erase(own_key)};
}

} // namespace neuwerk::cluster
