// Secrets at rest: the envelope of spec/http-api §1.2.
#include "base/crypto/seal.h"
#include "base/crypto/crypto.h"

#include "base/text.h"
#include "base/json_fields.h"

#include <boost/json.hpp>

#include <optional>
#include <utility>

namespace neuwerk::crypto {

namespace {

constexpr std::size_t secret_bytes = 32;
constexpr std::size_t salt_bytes = 32;
constexpr std::size_t nonce_bytes = 12;
constexpr std::size_t tag_bytes = 16;
constexpr std::string_view info = "neuwerk-ca-envelope";

struct Parts {
	std::string kid, salt, nonce, ciphertext; // ciphertext ends with the tag
};

std::optional<Parts> parts_of(std::string_view envelope)
{
	boost::system::error_code error;
	const auto parsed = boost::json::parse(envelope, error);
	if (error || !parsed.is_object())
		return std::nullopt;
	Parts parts;
	const auto kid = json_fields::text_member(parsed.get_object(), "kid");
	if (!kid)
		return std::nullopt;
	parts.kid = *kid;
	for (const auto &[name, into] : {std::pair{"salt", &parts.salt}, std::pair{"nonce", &parts.nonce},
					 std::pair{"ciphertext", &parts.ciphertext}}) {
		const auto encoded = json_fields::text_member(parsed.get_object(), name);
		auto decoded = encoded ? from_base64(*encoded) : fail(ErrorKind::corrupt, name);
		if (!decoded)
			return std::nullopt;
		*into = std::move(*decoded);
	}
	if (parts.salt.size() != salt_bytes || parts.nonce.size() != nonce_bytes ||
	    parts.ciphertext.size() < tag_bytes)
		return std::nullopt;
	return parts;
}

// Other members can have a user's text, which must stay as it is even if it looks like an envelope.
bool holds_envelope(std::string_view member)
{
	return member == "private_key" || member == "sealed" || member.ends_with("_envelope");
}

// Returns whether anything was replaced. The parser has limited the depth.
bool replace_in(boost::json::value &value, const ReplaceEnvelope &replace, bool may_be_envelope)
{
	if (may_be_envelope) {
		const bool is_string = value.is_string();
		const std::string written =
			is_string ? std::string(value.get_string()) : boost::json::serialize(value);
		if (const auto replaced = parts_of(written) ? replace(written) : std::nullopt) {
			value = is_string ? boost::json::value(*replaced) : boost::json::parse(*replaced);
			return true;
		}
	}
	bool is_changed = false;
	if (auto *fields = value.if_object())
		for (auto &field : *fields)
			is_changed |= replace_in(field.value(), replace, holds_envelope(field.key()));
	else if (auto *items = value.if_array())
		for (auto &item : *items)
			is_changed |= replace_in(item, replace, false);
	return is_changed;
}

} // namespace

std::string seal(const SealingKey &key, std::string_view secret)
{
	const std::string salt = random_bytes(salt_bytes);
	const std::string nonce = random_bytes(nonce_bytes);
	const std::string ciphertext =
		aead_seal(hkdf_sha256(salt, key.secrets().front(), info, secret_bytes), nonce, {}, secret);
	return boost::json::serialize(boost::json::object{{"kid", key.kid},
							  {"salt", to_base64(salt)},
							  {"nonce", to_base64(nonce)},
							  {"ciphertext", to_base64(ciphertext)}});
}

Result<std::string> unseal(const SealingKey &key, std::string_view envelope)
{
	const auto parts = parts_of(envelope);
	if (!parts)
		return fail(ErrorKind::corrupt,
			    "sealed secret: its envelope is not one of ours: altered bytes");
	if (parts->kid != key.kid)
		return fail(ErrorKind::corrupt, text("sealed secret: sealed with key ", parts->kid,
						     ", not with ", key.kid, ": another secret.key"));
	for (const std::string &secret : key.secrets())
		if (auto plain = aead_open(hkdf_sha256(parts->salt, secret, info, secret_bytes), parts->nonce,
					   {}, parts->ciphertext))
			return std::move(*plain);
	return fail(ErrorKind::corrupt, text("sealed secret: does not open with key ", key.kid,
					     ": another secret.key, or altered bytes"));
}

std::string replace_envelopes(std::string record, const ReplaceEnvelope &replace)
{
	if (record.find("ciphertext") == std::string::npos)
		return record;
	boost::system::error_code error;
	boost::json::value parsed = boost::json::parse(record, error);
	return !error && replace_in(parsed, replace, true) ? boost::json::serialize(parsed) : record;
}

} // namespace neuwerk::crypto
