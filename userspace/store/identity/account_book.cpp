// Service accounts in the Store.
#include "store/identity/account_book.h"

#include "base/spelling.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/identity/record_access.h"
#include "store/records/records.h"
#include "store/state/feature_level.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace neuwerk::identity {

namespace {

using state::Operation;

std::unexpected<Error> no_account()
{
	return fail(ErrorKind::not_found, "service account not found");
}

// Name and description as they are kept: trimmed, a blank description is none.
Result<AccountFields> normalised(const AccountFields &fields)
{
	AccountFields kept{std::string(trimmed(std::string_view(fields.name))), std::nullopt, fields.role};
	const std::string_view description = trimmed(fields.description);
	if (kept.name.empty())
		return fail(ErrorKind::invalid_argument, "name is required");
	if (kept.name.size() > name_limit_bytes)
		return fail(ErrorKind::invalid_argument, text("name is too long: ", kept.name.size(),
							      " bytes, at most ", name_limit_bytes));
	if (description.size() > description_limit_bytes)
		return fail(ErrorKind::invalid_argument, text("description is too long: ", description.size(),
							      " bytes, at most ", description_limit_bytes));
	if (!description.empty())
		kept.description = description;
	return kept;
}

} // namespace

AccountBook::AccountBook(state::Store &store, WallClock now_ms) : store_(store), now_ms_(std::move(now_ms)) {}

Result<std::vector<AccountRecord>> AccountBook::accounts() const
{
	return list_sorted<AccountRecord>(store_, records::key::accounts, account_of);
}

Result<std::optional<AccountRecord>> AccountBook::find_account(std::string_view id) const
{
	return find<AccountRecord>(store_, account_key(id), account_of);
}

// An older member would take such a record for a damaged one.
Result<> AccountBook::check_storable(Role role) const
{
	if (role == Role::monitor && !state::all_members_know(store_, monitor_feature_level))
		return fail(ErrorKind::invalid_argument,
			    text("the role monitor needs feature level ", monitor_feature_level,
				 ": upgrade the remaining members first"));
	return {};
}

// Above everything that is there, and above what others are just adding.
std::int64_t AccountBook::next_sequence(const Room &room)
{
	const std::lock_guard lock(sequence_mutex_);
	last_sequence_ = std::max(last_sequence_, room.last_sequence) + 1;
	return last_sequence_;
}

Result<AccountBook::Room> AccountBook::room_for_account(const state::Session &session)
{
	const auto all = list_sorted<AccountRecord>(session, records::key::accounts, account_of);
	if (!all)
		return std::unexpected(all.error());
	Room room{{}, all->empty() ? 0 : all->back().sequence};
	if (all->size() < account_limit_count)
		return room;
	for (const auto &record : *all)
		if (!record.account.enabled && room.operations.size() < pruned_limit_count)
			room.operations.push_back(state::erase(account_key(record.account.id)));
	if (room.operations.empty())
		return fail(ErrorKind::resource_exhausted, text("service accounts: ", account_limit_count,
								" are active, which is the limit"));
	return room;
}

Result<Account> AccountBook::create(const AccountFields &fields, state::Session &session)
{
	auto kept = normalised(fields);
	if (!kept)
		return std::unexpected(std::move(kept.error()));
	NW_TRY(check_storable(kept->role));
	auto room = room_for_account(session);
	if (!room)
		return std::unexpected(std::move(room.error()));
	const AccountRecord record{{crypto::random_uuid(), kept->name, kept->description,
				    format_time(now_ms_()), session.actor(), kept->role, true},
				   next_sequence(*room)};
	const std::string key = account_key(record.account.id);
	room->operations.push_back(state::require(key, 0));
	room->operations.push_back(state::put(key, to_json(record)));
	if (auto written = session.write(std::move(room->operations)); !written)
		return std::unexpected(std::move(written.error()));
	return record.account;
}

Result<Account> AccountBook::update(const std::string &id, const AccountFields &fields,
				    state::Session &session)
{
	auto kept = normalised(fields);
	if (!kept)
		return std::unexpected(std::move(kept.error()));
	NW_TRY(check_storable(kept->role));
	const TurnsByName::Turn turn(rewriting_, id);
	const std::string key = account_key(id);
	return state::optimistically(text("service account ", id), [&]() -> Result<std::optional<Account>> {
		auto found = find<AccountRecord>(session, key, account_of);
		if (!found)
			return std::unexpected(std::move(found.error()));
		if (!*found)
			return no_account();
		AccountRecord record = std::move(**found);
		record.account.name = kept->name;
		record.account.description = kept->description;
		record.account.role = kept->role;
		const auto written = session.write(
			{state::require(key, record.revision), state::put(key, to_json(record))});
		return state::unless_lost(written, std::move(record.account));
	});
}

Result<Account> AccountBook::update_by_name(const AccountFields &fields, state::Session &session)
{
	const auto kept = normalised(fields);
	if (!kept)
		return std::unexpected(kept.error());
	const auto all = list_sorted<AccountRecord>(session, records::key::accounts, account_of);
	if (!all)
		return std::unexpected(all.error());
	const AccountRecord *only = nullptr;
	for (const auto &record : *all) {
		if (!record.account.enabled || record.account.name != kept->name)
			continue;
		if (only)
			return fail(ErrorKind::conflict,
				    text("service account name '", kept->name,
					 "': several active accounts have it: name one by its id"));
		only = &record;
	}
	return only ? update(only->account.id, *kept, session) : no_account();
}

// Once the account is disabled no further token can be added: a pass that finds nothing to do is the last.
Result<> AccountBook::disable(const std::string &id, state::Session &session)
{
	const TurnsByName::Turn turn(rewriting_, id);
	const auto pass = [&]() -> Result<std::optional<bool>> {
		auto found = find<AccountRecord>(session, account_key(id), account_of);
		if (!found)
			return std::unexpected(std::move(found.error()));
		if (!*found)
			return no_account();
		auto tokens = list_sorted<TokenRecord>(session, records::key::tokens, token_of);
		if (!tokens)
			return std::unexpected(std::move(tokens.error()));
		std::vector<Operation> requirements, changes;
		const auto change = [&](const std::string &key, const auto &record) {
			requirements.push_back(state::require(key, record.revision));
			changes.push_back(state::put(key, to_json(record)));
		};
		AccountRecord &account = **found;
		if (std::exchange(account.account.enabled, false))
			change(account_key(id), account);
		for (auto &token : *tokens) {
			if (token.meta.service_account_id != id || token.meta.revoked_at)
				continue;
			token.meta.revoked_at = format_time(now_ms_());
			change(token_key(token.meta.id), token);
		}
		if (changes.empty())
			return true;
		std::ranges::move(changes, std::back_inserter(requirements));
		const auto written = session.write(std::move(requirements));
		if (!written && written.error().kind != ErrorKind::conflict)
			return std::unexpected(written.error());
		return std::nullopt;
	};
	return state::until_done(text("service account ", id), pass);
}

} // namespace neuwerk::identity
