// Signing keys, service accounts and their tokens: whoever had a token still has access.
#include "controller/migration/plan.h"

#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/pki/pki.h"
#include "store/identity/account_records.h"
#include "store/identity/keyset.h"
#include "store/records/records.h"
#include "base/json_fields.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace neuwerk::migration {

namespace {

constexpr std::int64_t ms_per_s = 1000;
constexpr std::string_view accounts_directory = "service-accounts/accounts";
constexpr std::string_view tokens_directory = "service-accounts/tokens";

// nullopt: absent or null.
Result<std::optional<std::int64_t>> time_of(const JsonFile &file, std::string_view member)
{
	const json::value *value = json_fields::member(file.content, member);
	if (!value)
		return std::nullopt;
	const auto time_ms = value->is_string() ? parse_time_ms(value->get_string()) : std::nullopt;
	if (!time_ms)
		return damaged(file.path, text(member, ": ", json::serialize(*value), " is no time"));
	return time_ms;
}

// Both kinds of records are read from the same JSON as ours, once these members are there: an old file has
// no role, which meant readonly; ours count creations.
Result<> complete(std::vector<JsonFile> &files)
{
	std::vector<std::tuple<std::int64_t, std::string, JsonFile *>> order;
	for (JsonFile &file : files) {
		const auto created_ms = time_of(file, "created_at");
		if (!created_ms)
			return std::unexpected(created_ms.error());
		order.emplace_back(created_ms->value_or(0), file.path, &file);
	}
	std::ranges::sort(order);
	std::int64_t sequence = 0;
	for (const auto &[created_ms, path, file] : order) {
		file->content["sequence"] = ++sequence;
		file->content.emplace("role", "readonly");
	}
	return {};
}

Result<> check_count(const std::string &directory, std::size_t count, std::size_t limit)
{
	if (count <= limit)
		return {};
	return fail(ErrorKind::resource_exhausted,
		    text(directory, ": ", count, " files; at most ", limit, " can be taken over"));
}

state::Record record_of(const JsonFile &file)
{
	return {.key = file.path,
		.value = json::serialize(file.content),
		.revision = 0,
		.changed_index = 0,
		.changed_ms = 0};
}

} // namespace

Result<> read_keys(Reading &reading)
{
	const std::string path = reading.order.source.tls + "/api-auth.json";
	const auto content = reading.directory.read(path);
	if (!content)
		return std::unexpected(content.error());
	if (!*content)
		return {};
	const auto keys = identity::import_keyset(**content, reading.sealing);
	if (!keys)
		return damaged(path, keys.error().what);
	reading.plan.items.push_back(
		{std::string(records::key::signing_keys), identity::to_json(*keys), path});
	reading.plan.report.api_keyset_source = "local";
	return {};
}

Result<> read_accounts(Reading &reading)
{
	const auto index = reading.directory.object("service-accounts/index.json");
	if (!index)
		return std::unexpected(index.error());
	if (*index)
		if (const auto whole = reading.directory.check_index(**index, "accounts", accounts_directory);
		    !whole)
			return whole;
	auto files = reading.directory.objects(accounts_directory);
	if (!files)
		return std::unexpected(files.error());
	const auto completed = check_count(text(reading.order.source.state, '/', accounts_directory),
					   files->size(), identity::account_limit_count)
				       .and_then([&] { return complete(*files); });
	if (!completed)
		return completed;
	for (const JsonFile &file : *files) {
		const auto account = identity::account_of(record_of(file));
		if (!account)
			return damaged(file.path,
				       "no service account: a member is missing or of another type");
		reading.plan.items.push_back(
			{identity::account_key(account->account.id), identity::to_json(*account), file.path});
	}
	reading.plan.report.service_accounts_seeded = files->size();
	return {};
}

Result<> read_tokens(Reading &reading)
{
	const auto indices = reading.directory.objects(text(tokens_directory, "/index"));
	if (!indices)
		return std::unexpected(indices.error());
	for (const JsonFile &index : *indices)
		if (const auto whole = reading.directory.check_index(index, "tokens", tokens_directory);
		    !whole)
			return whole;
	auto files = reading.directory.objects(tokens_directory);
	if (!files)
		return std::unexpected(files.error());
	const auto completed = check_count(text(reading.order.source.state, '/', tokens_directory),
					   files->size(), identity::token_limit_count)
				       .and_then([&] { return complete(*files); });
	if (!completed)
		return completed;
	for (JsonFile &file : *files) {
		const auto ends_ms = time_of(file, "expires_at");
		const auto used_ms = time_of(file, "last_used_at");
		if (!ends_ms || !used_ms)
			return std::unexpected(ends_ms ? used_ms.error() : ends_ms.error());
		if (*ends_ms)
			file.content["expires_s"] = **ends_ms / ms_per_s;
		const auto token = identity::token_of(record_of(file));
		if (!token)
			return damaged(file.path, "no token: a member is missing or of another type");
		const std::string &id = token->meta.id;
		reading.plan.items.push_back({identity::token_key(id), identity::to_json(*token), file.path});
		if (*used_ms)
			reading.plan.items.push_back({identity::use_key(id),
						      identity::to_json(identity::Use{**used_ms / ms_per_s}),
						      file.path, false});
	}
	reading.plan.report.tokens_seeded = files->size();
	return {};
}

} // namespace neuwerk::migration
