// Follows `created_by` through the records of tokens.
#include "features/sessions/created_tokens.h"

#include "base/printable.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "store/identity/account_records.h"
#include "store/identity/token.h"
#include "store/records/records.h"

#include <map>

namespace neuwerk::daemon {

std::vector<std::string> created_token_warnings(const state::Store &store, const std::string &sub,
						std::int64_t now_ms)
{
	constexpr std::size_t listed_limit_count = 20, name_limit_bytes = 40; // They travel in headers.
	const auto stored = store.list(records::key::tokens);
	if (!stored)
		return {"cannot list their tokens: " + stored.error().what};
	std::multimap<std::string, identity::TokenMeta> by_creator;
	for (const state::Record &record : *stored)
		if (const auto token = identity::token_of(record))
			by_creator.emplace(identity::provider_subject_of(token->meta.created_by) == sub
						   ? sub
						   : token->meta.created_by,
					   token->meta);
	std::vector<std::string> warnings, creators{sub};
	std::size_t count = 0;
	for (std::size_t next = 0; next < creators.size(); next++)
		while (const auto found = by_creator.extract(creators[next])) {
			const identity::TokenMeta &token = found.mapped();
			creators.push_back(token.service_account_id);
			if (!token.revoked_at &&
			    parse_time_ms(token.expires_at.value_or("")).value_or(INT64_MAX) > now_ms &&
			    count++ < listed_limit_count)
				warnings.push_back(
					text("their token '",
					     printable(token.name.value_or("").substr(0, name_limit_bytes)),
					     "' stays valid: `neuwerkctl token revoke ",
					     token.service_account_id, ' ', token.id, '`'));
		}
	if (count > listed_limit_count)
		warnings.push_back(
			text(count - listed_limit_count,
			     " more of their tokens stay valid: revoke these, and repeat the request"));
	return warnings;
}

} // namespace neuwerk::daemon
