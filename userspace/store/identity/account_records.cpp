// Service accounts and tokens to JSON and back.
#include "store/identity/account_records.h"

#include "base/text.h"
#include "base/json_fields.h"
#include "store/records/records.h"

#include <boost/json/monotonic_resource.hpp>

#include <algorithm>
#include <array>

namespace neuwerk::identity {

using namespace json_fields;

namespace {

namespace json = boost::json;

constexpr std::size_t usual_tree_bytes = 2048;

std::unexpected<Error> damaged(const state::Record &record)
{
	return fail(ErrorKind::corrupt,
		    text("record ", record.key, ": damaged: it is not what this program writes"));
}

constexpr std::array<std::string_view, 3> role_names{"monitor", "readonly", "admin"};

Creators creators_in(const json::object &token)
{
	Creators creators;
	if (const json::value *list = member(token, "created_with"); list && list->is_array())
		for (const json::value &each : list->get_array())
			if (const json::object *fields = each.if_object())
				creators.push_back({text_member(*fields, "sub").value_or(""),
						    text_member(*fields, "jti").value_or(""),
						    integer_member(*fields, "iat").value_or(0)});
	return creators;
}

json::array json_of(const Creators &creators)
{
	json::array list;
	for (const Creator &each : creators)
		list.push_back({{"sub", each.sub}, {"jti", each.token_id}, {"iat", each.issued_s}});
	return list;
}

} // namespace

std::string_view name(Role role)
{
	return role_names.at(static_cast<std::size_t>(role));
}

std::optional<Role> parse_role(std::string_view text)
{
	const auto *found = std::ranges::find(role_names, text);
	return found == role_names.end() ? std::nullopt
					 : std::optional(static_cast<Role>(found - role_names.begin()));
}

Result<AccountRecord> account_of(const state::Record &record)
{
	// A create or a rename reads every account, so the usual record is parsed without the heap.
	std::array<unsigned char, usual_tree_bytes> buffer;
	json::monotonic_resource memory(buffer.data(), buffer.size());
	json::error_code error;
	const json::value tree = json::parse(record.value, error, &memory);
	const json::object *object = tree.if_object();
	if (!object)
		return damaged(record);
	auto id = text_member(*object, "id");
	auto name = text_member(*object, "name");
	auto created_at = text_member(*object, "created_at");
	auto created_by = text_member(*object, "created_by");
	const auto role = parse_role(text_member(*object, "role").value_or(""));
	const auto status = text_member(*object, "status");
	if (!id || !name || !created_at || !created_by || !role || !status)
		return damaged(record);
	// Whatever is not active is disabled: an unknown status never opens a door.
	return AccountRecord{{std::move(*id), std::move(*name), text_member(*object, "description"),
			      std::move(*created_at), std::move(*created_by), *role, status == "active"},
			     integer_member(*object, "sequence").value_or(0),
			     record.revision};
}

Result<TokenRecord> token_of(const state::Record &record)
{
	const auto object = object_of(record.value);
	if (!object)
		return damaged(record);
	const auto id = text_member(*object, "id");
	const auto account = text_member(*object, "service_account_id");
	const auto created_at = text_member(*object, "created_at");
	const auto created_by = text_member(*object, "created_by");
	const auto kid = text_member(*object, "kid");
	const auto role = parse_role(text_member(*object, "role").value_or(""));
	const auto status = text_member(*object, "status");
	if (!id || !account || !created_at || !created_by || !kid || !role || !status)
		return damaged(record);
	TokenMeta meta{*id,
		       *account,
		       text_member(*object, "name"),
		       *created_at,
		       *created_by,
		       text_member(*object, "expires_at"),
		       text_member(*object, "revoked_at"),
		       std::nullopt,
		       *kid,
		       *role,
		       creators_in(*object)};
	if (status != "active" && !meta.revoked_at)
		meta.revoked_at = *created_at; // revoked without a time still counts as revoked
	return TokenRecord{std::move(meta), integer_member(*object, "expires_s"),
			   integer_member(*object, "sequence").value_or(0), record.revision};
}

std::string to_json(const AccountRecord &record)
{
	const auto &account = record.account;
	return json::serialize(json::object{{"id", account.id},
					    {"name", account.name},
					    {"description", value_of(account.description)},
					    {"created_at", account.created_at},
					    {"created_by", account.created_by},
					    {"role", name(account.role)},
					    {"status", account.enabled ? "active" : "disabled"},
					    {"sequence", record.sequence}});
}

std::string to_json(const TokenRecord &record)
{
	const auto &meta = record.meta;
	return json::serialize(
		json::object{{"id", meta.id},
			     {"service_account_id", meta.service_account_id},
			     {"name", value_of(meta.name)},
			     {"created_at", meta.created_at},
			     {"created_by", meta.created_by},
			     {"created_with", json_of(meta.creators)},
			     {"expires_at", value_of(meta.expires_at)},
			     {"expires_s", record.expires_s ? json::value(*record.expires_s) : json::value()},
			     {"revoked_at", value_of(meta.revoked_at)},
			     {"kid", meta.kid},
			     {"role", name(meta.role)},
			     {"status", meta.revoked_at ? "revoked" : "active"},
			     {"sequence", record.sequence}});
}

std::string account_key(std::string_view id)
{
	return text(records::key::accounts, id);
}

std::string token_key(std::string_view id)
{
	return text(records::key::tokens, id);
}

std::string use_key(std::string_view token_id)
{
	return text(records::key::token_uses, token_id);
}

std::optional<Use> use_of(const state::Record &record)
{
	const auto object = object_of(record.value);
	const auto at_s = object ? integer_member(*object, "at_s") : std::nullopt;
	if (!at_s)
		return std::nullopt;
	return Use{*at_s};
}

std::string to_json(Use use)
{
	return json::serialize(json::object{{"at_s", use.at_s}});
}

} // namespace neuwerk::identity
