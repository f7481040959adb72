// Follows the creators through the records of tokens.
#include "features/sessions/created_tokens.h"

#include "base/printable.h"
#include "base/text.h"
#include "store/identity/account_records.h"
#include "store/identity/token.h"
#include "store/records/records.h"

#include <set>
#include <span>

namespace neuwerk::daemon {

namespace {

// In the order of creation, so that a token comes after its creator.
Result<std::vector<identity::TokenRecord>> read_tokens(const state::Store &store)
{
	std::vector<identity::TokenRecord> tokens;
	const auto stored = NW_TRY(store.list(records::key::tokens));
	for (const state::Record &record : stored)
		if (auto token = identity::token_of(record))
			tokens.push_back(std::move(*token));
	std::ranges::sort(tokens, {}, &identity::TokenRecord::sequence);
	return tokens;
}

} // namespace

Result<CreatedTokens> find_created_tokens(const state::Store &store, const TokenOrigin &origin,
					  std::int64_t now_ms)
{
	const auto is_user = [&](const std::string &sub) {
		return origin.token_id.empty() &&
		       (sub == origin.sub || identity::provider_subject_of(sub) == origin.sub);
	};
	std::set<std::string> ids{origin.token_id}, subs{origin.sub};
	CreatedTokens found;
	const auto tokens = NW_TRY(read_tokens(store));
	for (const identity::TokenRecord &record : tokens) {
		const identity::TokenMeta &token = record.meta;
		if (token.id == origin.token_id)
			subs.insert(token.service_account_id);
		const bool is_certain =
			is_user(token.created_by) ||
			std::ranges::any_of(token.creators, [&](const identity::Creator &each) {
				return ids.contains(each.token_id) || is_user(each.sub);
			});
		if (!is_certain && !(token.creators.empty() && token.id != origin.token_id &&
				     subs.contains(token.created_by)))
			continue;
		if (is_certain)
			ids.insert(token.id);
		subs.insert(token.service_account_id);
		if (!token.revoked_at &&
		    record.expires_s.value_or(INT64_MAX) >= now_ms / 1000 - identity::clock_skew_s)
			(is_certain ? found.certain : found.possible).push_back(token);
	}
	return found;
}

std::vector<std::string> kept_token_warnings(const std::vector<identity::TokenMeta> &tokens,
					     std::string_view whose)
{
	constexpr std::size_t listed_limit_count = 20, name_limit_bytes = 40;
	std::vector<std::string> warnings;
	for (const identity::TokenMeta &token :
	     std::span(tokens).first(std::min(tokens.size(), listed_limit_count)))
		warnings.push_back(text(whose, " token '",
					printable(token.name.value_or("").substr(0, name_limit_bytes)),
					"' stays valid: `neuwerkctl token revoke ", token.service_account_id,
					' ', token.id, '`'));
	if (tokens.size() > listed_limit_count)
		warnings.push_back(
			text(tokens.size() - listed_limit_count,
			     " more such tokens stay valid: revoke these, and repeat the request"));
	return warnings;
}

} // namespace neuwerk::daemon
