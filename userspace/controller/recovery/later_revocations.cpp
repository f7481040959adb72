// Compares the records below auth/ of two stores.
#include "controller/recovery/later_revocations.h"

#include "store/identity/account_records.h"
#include "store/identity/keyset.h"
#include "store/records/records.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

// The later set is taken whole, because it has the key that signs instead of the retired one.
bool retires_a_key(const state::Record &later, const state::Record &saved)
{
	const auto now = identity::parse_keyset(later.value), before = identity::parse_keyset(saved.value);
	return now && before && std::ranges::any_of(before->keys, [&](const identity::Key &key) {
		       const identity::Key *same = now->find(key.kid);
		       return !key.retired && same && same->retired;
	       });
}

bool is_later_revocation(const state::Record &later, const std::optional<state::Record> &saved)
{
	if (saved && saved->value == later.value)
		return false;
	if (later.key.starts_with(records::key::revocations))
		return !saved || saved->changed_ms <= later.changed_ms;
	if (!saved)
		return false;
	if (later.key.starts_with(records::key::tokens)) {
		const auto token = identity::token_of(later);
		return token && token->meta.revoked_at;
	}
	if (later.key.starts_with(records::key::accounts)) {
		const auto account = identity::account_of(later);
		return account && !account->account.enabled;
	}
	return later.key == records::key::signing_keys && retires_a_key(later, *saved);
}

} // namespace

Result<std::size_t> keep_later_revocations(const state::Store &replaced, state::Store &restored)
{
	std::vector<state::Write> writes;
	std::size_t count = 0;
	const auto stored = NW_TRY(replaced.list(records::key::authentication));
	for (const state::Record &record : stored) {
		if (!is_later_revocation(record, NW_TRY(restored.get(record.key))))
			continue;
		if (count++ % state::operations_limit == 0)
			writes.push_back({{}, "restore"});
		writes.back().operations.push_back(state::put(record.key, record.value));
	}
	for (state::Write &write : writes)
		NW_TRY(restored.write(std::move(write)));
	return count;
}

} // namespace neuwerk::daemon
