// Serves the routes for service accounts and their tokens.
#include "api/all_routes.h"
#include "api/handling/handling.h"
#include "base/text.h"
#include "base/timestamps.h"

#include <boost/json.hpp>

namespace neuwerk::api {

namespace {

namespace json = boost::json;
using identity::Account;
using identity::AccountFields;
using identity::Identity;
using identity::TokenMeta;

constexpr std::string_view tag = "Service Accounts";
constexpr std::string_view collection = "/api/v1/service-accounts";
constexpr std::string_view item = "/api/v1/service-accounts/{id}";
constexpr std::string_view tokens = "/api/v1/service-accounts/{id}/tokens";

json::value value_of(const std::optional<std::string> &written)
{
	return written ? json::value(*written) : json::value();
}

json::value value_of(const Account &account)
{
	return json::object{{"id", account.id},
			    {"name", account.name},
			    {"description", value_of(account.description)},
			    {"created_at", account.created_at},
			    {"created_by", account.created_by},
			    {"role", name(account.role)},
			    {"status", account.enabled ? "active" : "disabled"}};
}

json::value value_of(const TokenMeta &token, std::string_view status = "active")
{
	return json::object{{"id", token.id},
			    {"service_account_id", token.service_account_id},
			    {"name", value_of(token.name)},
			    {"created_at", token.created_at},
			    {"created_by", token.created_by},
			    {"expires_at", value_of(token.expires_at)},
			    {"revoked_at", value_of(token.revoked_at)},
			    {"last_used_at", value_of(token.last_used_at)},
			    {"kid", token.kid},
			    {"role", name(token.role)},
			    {"status", token.revoked_at ? "revoked" : status}};
}

json::value value_of(const identity::MintedToken &minted)
{
	return json::object{{"token", minted.token}, {"token_meta", value_of(minted.meta)}};
}

template <typename Item>
json::value value_of(const std::vector<Item> &items)
{
	json::array list;
	for (const auto &one : items)
		list.push_back(value_of(one));
	return list;
}

template <typename Value>
Response answer(const Result<Value> &result)
{
	if (!result)
		return error_response(result.error());
	return {.body = json::serialize(value_of(*result))};
}

Response answer(const Result<> &result)
{
	return result ? Response{.status = 204} : error_response(result.error());
}

Result<std::string> account_id(const Call &call)
{
	auto id = parse_uuid(call.parameters.at(0));
	if (!id)
		return fail(ErrorKind::invalid_argument, "invalid service account id");
	return std::move(*id);
}

// An invalid id (400) and a missing account (404) take precedence over errors in the body.
Result<Account> account_of(const Identity &identity, const Call &call)
{
	const auto id = NW_TRY(account_id(call));
	return identity.account(id);
}

Result<AccountFields> read_fields(const Call &call)
{
	AccountFields read;
	std::string role;
	Fields fields(call.request.body);
	fields.required("name", read.name);
	fields.optional("description", read.description);
	fields.required("role", role, {"monitor", "readonly", "admin"});
	NW_TRY(fields.result());
	read.role = *identity::parse_role(role);
	return read;
}

// Names need not be unique, so that Terraform can create a replacement before it removes the old account. A
// duplicate may be a mistake, so the response has one warning for any number of duplicates.
Response answer_named(const Identity &identity, const Result<Account> &written)
{
	Response response = answer(written);
	const auto all = written && written->enabled ? identity.accounts() : std::vector<Account>();
	if (!all)
		return response;
	std::vector<std::string_view> namesakes;
	for (const Account &other : *all)
		if (other.enabled && other.id != written->id && other.name == written->name)
			namesakes.push_back(other.id);
	if (!namesakes.empty())
		response.headers.emplace_back(
			"x-neuwerk-warning",
			text("account ", namesakes.front(),
			     namesakes.size() == 1 ? " has"
						   : text(" and ", namesakes.size() - 1, " more have"),
			     " this name too: they are told apart by their ids only"));
	return response;
}

Result<Account> create(Identity &identity, const Call &call, state::Session &session)
{
	const auto fields = NW_TRY(read_fields(call));
	return identity.create_account(fields, session);
}

Result<Account> update(Identity &identity, const Call &call, state::Session &session)
{
	const auto id = NW_TRY(account_id(call));
	const auto fields = read_fields(call);
	if (fields)
		return identity.update_account(id, *fields, session);
	NW_TRY(identity.account(id)); // a missing account is reported first
	return std::unexpected(fields.error());
}

Result<Account> update_by_name(Identity &identity, const Call &call, state::Session &session)
{
	const auto fields = NW_TRY(read_fields(call));
	return identity.update_account_by_name(fields, session);
}

Result<> disable(Identity &identity, const Call &call, state::Session &session)
{
	const auto id = NW_TRY(account_id(call));
	return identity.disable_account(id, session);
}

// An event does not change the token's record. This runs the same check as a request with the token.
bool is_revoked_by_event(const Services &services, const TokenMeta &token)
{
	identity::Subject subject;
	subject.sub = token.service_account_id;
	subject.token_id = token.id;
	subject.creators = token.creators;
	subject.issued_s = parse_time_ms(token.created_at).value_or(0) / 1000;
	return services.is_revoked && services.is_revoked(subject);
}

Response list_tokens(const Services &services, const Call &call)
{
	const auto all = account_id(call).and_then(
		[&](const std::string &id) { return services.identity.tokens(id); });
	if (!all)
		return error_response(all.error());
	const auto keys = services.identity.keys();
	if (!keys)
		return error_response(keys.error());
	const std::string id = account_id(call).value();
	const auto account = services.identity.account(id);
	json::array list;
	for (const TokenMeta &token : *all) {
		const auto key = std::ranges::find(*keys, token.kid, &identity::KeyInfo::kid);
		const bool is_retired = key == keys->end() || !key->active;
		list.push_back(value_of(token, is_retired || is_revoked_by_event(services, token) ? "revoked"
					       : account && token.role > account->role ? "suspended"
										       : "active"));
	}
	Response response{.body = json::serialize(list)};
	if (!account && account.error().kind == ErrorKind::not_found)
		response.headers.emplace_back("X-Neuwerk-Warning", "there is no service account " + id);
	return response;
}

// A token is refused while its role exceeds that of its account.
void warn_of_role_change(const Services &services, const Account &before, const Account &after,
			 Response &response)
{
	if (before.role == after.role)
		return;
	const auto is_affected = [&](const TokenMeta &token) {
		const bool has_expired =
			token.expires_at &&
			parse_time_ms(*token.expires_at).value_or(INT64_MAX) < services.now_ms();
		return (token.role > before.role) != (token.role > after.role) && !token.revoked_at &&
		       !has_expired && !is_revoked_by_event(services, token);
	};
	const auto count = std::ranges::count_if(
		services.identity.tokens(after.id).value_or(std::vector<TokenMeta>()), is_affected);
	if (count != 0)
		response.headers.emplace_back(
			"x-neuwerk-warning",
			text(after.role < before.role
				     ? "tokens that are suspended, because their role exceeds the account's: "
				     : "suspended tokens that work again: ",
			     count));
}

Response replace_account(const Services &services, const Call &call, state::Session &session)
{
	const auto before = account_of(services.identity, call);
	const auto written = update(services.identity, call, session);
	if (!before || !written)
		return answer(written);
	Response response =
		before->name == written->name ? answer(written) : answer_named(services.identity, written);
	warn_of_role_change(services, *before, *written, response);
	return response;
}

Result<identity::MintedToken> mint(Identity &identity, const Call &call, state::Session &session)
{
	const auto account = NW_TRY(account_of(identity, call));
	if (!account.enabled)
		return fail(ErrorKind::invalid_argument, "service account disabled");
	identity::TokenRequest request;
	std::string role;
	Fields fields(call.request.body);
	fields.optional("name", request.name);
	fields.optional("ttl", request.ttl);
	fields.optional("eternal", request.eternal);
	fields.optional("role", role, {"monitor", "readonly", "admin"});
	NW_TRY(fields.result());
	request.role = identity::parse_role(role);
	request.creators = identity::creators_with(call.subject);
	return identity.mint_token(account.id, request, session);
}

Result<> revoke(Identity &identity, const Call &call, state::Session &session)
{
	const auto account = NW_TRY(account_id(call));
	const auto token = parse_uuid(call.parameters.at(1));
	if (!token)
		return fail(ErrorKind::invalid_argument, "invalid token id");
	return identity.revoke_token(account, *token, session);
}

void add_account_routes(Routes &routes, Services &services)
{
	Identity &identity = services.identity;
	routes.push_back(
		{.method = Method::get,
		 .path = collection,
		 .access = Access::user,
		 .reads = Reads::no_body,
		 .placement = Placement::leader_or_stale,
		 .documentation = {.tag = tag,
				   .summary = "List service accounts, including disabled ones, oldest first",
				   .response = "#ServiceAccounts"},
		 .handle = [&](const Call &) { return answer(identity.accounts()); }});
	routes.push_back({.method = Method::post,
			  .path = collection,
			  .access = Access::user,
			  .reads = Reads::json_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = tag,
					    .summary = "Create a service account",
					    .request = "#ServiceAccountFields",
					    .response = "#ServiceAccount"},
			  .change = [&](const Call &call, state::Session &session) {
				  return answer_named(identity, create(identity, call, session));
			  }});
	routes.push_back({.method = Method::put,
			  .path = item,
			  .access = Access::user,
			  .reads = Reads::json_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = tag,
					    .summary = "Replace name, description and role",
					    .request = "#ServiceAccountFields",
					    .response = "#ServiceAccount"},
			  .change = [&](const Call &call, state::Session &session) {
				  return replace_account(services, call, session);
			  }});
	// The published Terraform provider updates with an empty id, and identifies the account by name.
	routes.push_back({.method = Method::put,
			  .path = "/api/v1/service-accounts/",
			  .access = Access::user,
			  .reads = Reads::json_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = tag,
					    .summary = "Update the active account named in the body",
					    .request = "#ServiceAccountFields",
					    .response = "#ServiceAccount"},
			  .change = [&](const Call &call, state::Session &session) {
				  return answer(update_by_name(identity, call, session));
			  }});
	routes.push_back(
		{.method = Method::erase,
		 .path = item,
		 .access = Access::user,
		 .reads = Reads::no_body,
		 .placement = Placement::leader,
		 .documentation = {.tag = tag,
				   .summary = "Disable an account and revoke its tokens; it stays listed",
				   .query = {"revoke_created"},
				   .success = 204},
		 .change = [&](const Call &call, state::Session &session) {
			 return answer(disable(identity, call, session));
		 }});
}

void add_token_routes(Routes &routes, Services &services)
{
	Identity &identity = services.identity;
	routes.push_back(
		{.method = Method::get,
		 .path = tokens,
		 .access = Access::user,
		 .reads = Reads::no_body,
		 .placement = Placement::leader_or_stale,
		 .documentation = {.tag = tag,
				   .summary =
					   "List an account's tokens, including revoked ones, oldest first",
				   .response = "#ServiceAccountTokens"},
		 .handle = [&](const Call &call) { return list_tokens(services, call); }});
	routes.push_back({.method = Method::post,
			  .path = tokens,
			  .access = Access::user,
			  .reads = Reads::json_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = tag,
					    .summary = "Mint a token; only this response contains it",
					    .request = "#ServiceAccountTokenFields",
					    .response = "#MintedServiceAccountToken"},
			  .change = [&](const Call &call, state::Session &session) {
				  return answer(mint(identity, call, session));
			  }});
	routes.push_back({.method = Method::erase,
			  .path = "/api/v1/service-accounts/{id}/tokens/{token_id}",
			  .access = Access::user,
			  .reads = Reads::no_body,
			  .placement = Placement::leader,
			  .documentation = {.tag = tag,
					    .summary = "Revoke a token immediately; it stays listed",
					    .query = {"revoke_created"},
					    .success = 204},
			  .change = [&](const Call &call, state::Session &session) {
				  return answer(revoke(identity, call, session));
			  }});
}

} // namespace

void add_service_accounts_routes(Routes &routes, Services &services)
{
	add_account_routes(routes, services);
	add_token_routes(routes, services);
}

} // namespace neuwerk::api
