// Adds the top-level copy of the policy to a revision, and chooses between the two copies of a saved one.
#include "saved_revision.h"

#include "base/crypto/crypto.h"
#include "base/saved_text.h"

#include <algorithm>
#include <array>

namespace neuwerk::cli {

namespace {

constexpr std::string_view digest_key = "document_digest";
// Every other key belongs to the policy, so that the appliance reports a misspelt one.
constexpr auto record_keys = std::to_array<std::string_view>(
	{"revision", "time", "author", "message", "source", "name", "mode", "document", digest_key});

// The result does not depend on the order of keys, which JSON tools may change.
std::string canonical_text(const Json &value)
{
	if (!value.is_object() && !value.is_array())
		return value.compact();
	std::vector<std::string> parts;
	for (const auto &[key, member] : value.members())
		parts.push_back(Json(key).compact() + canonical_text(member));
	std::ranges::sort(parts);
	for (const Json &item : value.items())
		parts.push_back(canonical_text(item));
	std::string out = value.is_object() ? "{" : "[";
	for (const std::string &part : parts)
		out.append(part).push_back(',');
	return out + ';';
}

std::string digest_of(const Json &policy)
{
	return crypto::to_hex(crypto::sha256(canonical_text(policy)));
}

Json top_level_policy(const Json &saved)
{
	Json policy = Json::object();
	for (const auto &[key, value] : saved.members())
		if (std::ranges::find(record_keys, key) == record_keys.end())
			policy.set(key, value);
	return policy;
}

} // namespace

Json saved_revision_of(const Json &record)
{
	Json saved = record;
	saved.set(digest_key, digest_of(record["document"]));
	for (const auto &[key, value] : record["document"].members())
		saved.set(key, value);
	return saved;
}

Result<std::optional<std::string>> policy_in_saved_revision(std::string_view file)
{
	std::string converted;
	const auto utf8 = utf8_of(file, converted);
	if (!utf8 || !utf8->contains("\"document\""))
		return std::nullopt; // This avoids parsing an ordinary policy, which can be large.
	const auto saved = Json::parse(*utf8);
	if (!saved || !(*saved)["document"].is_object() || (*saved)["revision"].is_null())
		return std::nullopt;
	const Json &nested = (*saved)["document"];
	const Json top = top_level_policy(*saved);
	const std::string original = (*saved)[digest_key].text();
	const std::string top_digest = digest_of(top), nested_digest = digest_of(nested);
	if (top.members().empty() || top_digest == original || top_digest == nested_digest)
		return nested.compact();
	if (nested_digest == original)
		return top.compact();
	return fail(
		ErrorKind::invalid_argument,
		"the policy at the top level differs from the one under 'document': edit only one of them");
}

} // namespace neuwerk::cli
