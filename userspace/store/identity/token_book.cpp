// Tokens of service accounts in the Store.
#include "store/identity/account_book.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "store/identity/record_access.h"
#include "store/identity/token.h"
#include "store/records/records.h"

#include <utility>

namespace neuwerk::identity {

Result<std::optional<TokenRecord>> AccountBook::find_token(std::string_view id) const
{
	return find<TokenRecord>(store_, token_key(id), token_of);
}

Result<std::optional<std::int64_t>> AccountBook::last_used_s(std::string_view token) const
{
	const auto record = store_.get(use_key(token));
	if (!record)
		return std::unexpected(record.error());
	const auto use = *record ? use_of(**record) : std::nullopt;
	return use ? std::optional(use->at_s) : std::nullopt;
}

Result<std::vector<TokenMeta>> AccountBook::tokens(std::string_view account) const
{
	const auto records = list_sorted<TokenRecord>(store_, records::key::tokens, token_of);
	if (!records)
		return std::unexpected(records.error());
	std::vector<TokenMeta> out;
	for (const auto &record : *records) {
		if (record.meta.service_account_id != account)
			continue;
		const auto used_s = last_used_s(record.meta.id);
		if (!used_s)
			return std::unexpected(used_s.error());
		out.push_back(record.meta);
		if (*used_s)
			out.back().last_used_at = format_time_s(**used_s);
	}
	return out;
}

Result<AccountBook::Room> AccountBook::room_for_token(const state::Session &session) const
{
	const auto all = list_sorted<TokenRecord>(session, records::key::tokens, token_of);
	if (!all)
		return std::unexpected(all.error());
	Room room{{}, all->empty() ? 0 : all->back().sequence};
	if (all->size() < token_limit_count)
		return room;
	const std::int64_t now_s = now_ms_() / 1000;
	for (const auto &record : *all) {
		const bool is_over = record.expires_s && *record.expires_s + clock_skew_s < now_s;
		if ((!record.meta.revoked_at && !is_over) || room.operations.size() >= 2 * pruned_limit_count)
			continue;
		room.operations.push_back(state::erase(token_key(record.meta.id)));
		room.operations.push_back(state::erase(use_key(record.meta.id)));
	}
	if (room.operations.empty())
		return fail(ErrorKind::resource_exhausted,
			    text("service account tokens: ", token_limit_count,
				 " are in use, which is the limit: revoke some first"));
	return room;
}

Result<state::Index> AccountBook::add_token(const AccountRecord &account, TokenRecord token,
					    state::Session &session)
{
	NW_TRY(check_storable(token.meta.role));
	auto room = room_for_token(session);
	if (!room)
		return std::unexpected(std::move(room.error()));
	token.sequence = next_sequence(*room);
	const std::string key = token_key(token.meta.id);
	room->operations.push_back(state::require(account_key(account.account.id), account.revision));
	room->operations.push_back(state::require(key, 0));
	room->operations.push_back(state::put(key, to_json(token)));
	return session.write(std::move(room->operations));
}

Result<> AccountBook::revoke(const std::string &account, const std::string &token, state::Session &session)
{
	const std::string key = token_key(token);
	const auto revoked = [&]() -> Result<std::optional<bool>> {
		auto found = find<TokenRecord>(session, key, token_of);
		if (!found)
			return std::unexpected(std::move(found.error()));
		if (!*found)
			return fail(ErrorKind::not_found, "token not found");
		TokenRecord record = std::move(**found);
		if (record.meta.service_account_id != account)
			return fail(ErrorKind::invalid_argument, "token does not belong to account");
		if (record.meta.revoked_at)
			return true;
		record.meta.revoked_at = format_time(now_ms_());
		return state::unless_lost(session.write({state::require(key, record.revision),
							 state::put(key, to_json(record))}),
					  true);
	};
	return state::until_done(text("token ", token), revoked);
}

void AccountBook::note_use(const std::string &token, std::int64_t at_s)
{
	store_.write({{state::put(use_key(token), to_json(Use{at_s}))}, "neuwerkd"},
		     [](const Result<state::Index> &) {});
}

} // namespace neuwerk::identity
