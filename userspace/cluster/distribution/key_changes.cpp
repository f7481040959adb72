// Implements the signature of a key change.
#include "cluster/distribution/key_changes.h"

#include "base/text.h"

namespace neuwerk::distribution {

namespace {

constexpr std::string_view key_change_context = "neuwerk key change 1\n"; // The number is the format.

} // namespace

Result<> add_key_change(v1::KeyChanges &all, const crypto::SigningKey &from, const std::string &next_key)
{
	if (all.changes_size() >= key_change_limit_count)
		return fail(ErrorKind::resource_exhausted,
			    text("signing key: it was replaced ", key_change_limit_count,
				 " times, which is the limit"));
	std::string signature = NW_TRY(crypto::sign(from.private_pkcs8, text(key_change_context, next_key)));
	v1::KeyChanges::Change &change = *all.add_changes();
	change.set_key(from.public_key);
	change.set_next_key(next_key);
	change.set_signature(std::move(signature));
	return {};
}

v1::KeyChanges valid_key_changes(std::string key, const v1::KeyChanges &all)
{
	v1::KeyChanges valid;
	for (int i = 0; i < std::min(all.changes_size(), key_change_limit_count); i++)
		if (const v1::KeyChanges::Change &change = all.changes(i);
		    change.key() == key &&
		    crypto::verify(key, text(key_change_context, change.next_key()), change.signature())) {
			*valid.add_changes() = change;
			key = change.next_key();
		}
	return valid;
}

std::string follow_key_changes(const std::string &key, const v1::KeyChanges &all)
{
	const v1::KeyChanges valid = valid_key_changes(key, all);
	return valid.changes().empty() ? key : valid.changes().rbegin()->next_key();
}

} // namespace neuwerk::distribution
