// Stores the policy, its history and the pending confirmation as JSON records.
#include "controller/policy/policy_records.h"

#include "base/address.h"
#include "base/json_fields.h"
#include "base/text.h"
#include "policy/conversion.h"
#include "store/state/feature_level.h"
#include "store/records/records.h"
#include "store/state/session.h"

#include <boost/json.hpp>

#include <algorithm>
#include <cstdio>
#include <set>
#include <utility>

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

const std::string version_key(records::key::policy_version);
const std::string state_key(records::key::policy_state);
const std::string confirm_key(records::key::policy_confirmation);
constexpr std::string_view history_prefix = records::key::policy_history;
constexpr std::string_view document_prefix = records::key::policy_documents;

std::string edits_prefix(std::uint64_t base)
{
	return numbered(records::key::policy_edits, base) + '/';
}

// Returns the prefix of the revision's document and YAML if a leaderless cluster has stored them.
std::string leaderless_content_of(const state::Store &store, std::uint64_t revision)
{
	const auto stored = store.get(numbered(history_prefix, revision)).value_or(std::nullopt);
	const auto fields = stored ? json_fields::object_of(stored->value) : std::nullopt;
	const auto version =
		fields ? json_fields::text_member(*fields, leaderless_version_field) : std::nullopt;
	return version ? text(records::key::leaderless_contents, *version, '/') : "";
}

std::uint64_t base_of(const PolicyRecord &record)
{
	return record.delta.base != 0 ? record.delta.base : record.revision;
}

std::string to_json(const PolicyRecord &record)
{
	json::object object{
		{"revision", record.revision},
		{"id", record.id},
		{"created_at", record.created_at},
		{"name", record.name ? json::value(*record.name) : json::value()},
		{"mode", record.mode},
		{"author", record.author},
		{"message", record.message},
		{"source", record.source},
		{"time", record.time},
		{"request", record.request},
		{"confirm_request", record.confirm_request},
		{"confirm_time", record.confirm_time},
		{"rollout", record.rollout},
	};
	if (record.language != 1)
		object["language"] = record.language;
	if (record.has_conversions)
		object["has_conversions"] = true;
	if (const api::PolicyDelta &delta = record.delta; delta.base != 0)
		object["delta"] = {{"base", delta.base}, {"bytes", delta.bytes}, {"values", delta.values}};
	return json::serialize(object);
}

std::unexpected<Error> damaged(const std::string &key, std::string_view why)
{
	return fail(ErrorKind::corrupt, text("record ", key, ": damaged: ", why));
}

std::string text_at(const json::object &object, std::string_view key)
{
	return std::string(object.at(key).as_string());
}

// Reads a key that older records lack.
std::string text_or_none(const json::object &object, std::string_view key)
{
	return object.contains(key) ? text_at(object, key) : std::string();
}

// Boost.JSON throws on a missing key or a wrong type. Both mean that the record is damaged.
Result<PolicyRecord> record_of(const std::string &key, std::string_view value)
{
	try {
		const json::value tree = json::parse(value);
		const json::object &object = tree.as_object();
		PolicyRecord record{.revision = object.at("revision").to_number<std::uint64_t>(),
				    .id = text_at(object, "id"),
				    .created_at = text_at(object, "created_at"),
				    .name = std::nullopt,
				    .mode = text_at(object, "mode"),
				    .document = {},
				    .author = text_at(object, "author"),
				    .message = text_at(object, "message"),
				    .source = text_at(object, "source"),
				    .time = text_at(object, "time"),
				    .request = text_or_none(object, "request"),
				    .confirm_request = text_or_none(object, "confirm_request"),
				    .confirm_time = text_or_none(object, "confirm_time"),
				    .rollout = text_or_none(object, "rollout")};
		if (!object.at("name").is_null())
			record.name = text_at(object, "name");
		const json::value *language = object.if_contains("language");
		record.language = language ? language->to_number<std::uint32_t>() : 1;
		record.has_conversions = object.contains("has_conversions");
		if (const json::value *delta = object.if_contains("delta"))
			record.delta = {delta->at("base").to_number<std::uint64_t>(),
					delta->at("bytes").to_number<std::uint64_t>(),
					delta->at("values").to_number<std::uint64_t>(),
					{}};
		return record;
	} catch (const std::exception &error) {
		return damaged(key, error.what());
	}
}

Result<Confirmation> confirmation_of(std::string_view value)
{
	try {
		const json::value tree = json::parse(value);
		return Confirmation{.revision = tree.at("revision").to_number<std::uint64_t>(),
				    .previous_revision =
					    tree.at("previous_revision").to_number<std::uint64_t>(),
				    .deadline_ms = tree.at("deadline_ms").to_number<std::int64_t>()};
	} catch (const std::exception &error) {
		return damaged(confirm_key, error.what());
	}
}

std::string to_json(const Confirmation &confirmation)
{
	return json::serialize(json::object{{"revision", confirmation.revision},
					    {"previous_revision", confirmation.previous_revision},
					    {"deadline_ms", confirmation.deadline_ms}});
}

PolicyRecord converted(PolicyRecord record)
{
	record.document = policy::from_stored(std::move(record.document));
	if (record.language == 1)
		record.yaml = policy::yaml_with_conversions(record.yaml, record.document);
	return record;
}

} // namespace

std::string numbered(std::string_view prefix, std::uint64_t revision)
{
	char digits[21];
	std::snprintf(digits, sizeof digits, "%020llu", static_cast<unsigned long long>(revision));
	return text(prefix, digits);
}

// In a leaderless cluster a number can pass to another revision between two reads.
Result<PolicyState> PolicyRecords::read() const
{
	return state::optimistically("policy", [this]() -> Result<std::optional<PolicyState>> {
		auto found = NW_TRY(head());
		const auto added = found.record.revision == 0 ? Result<>() : add_document(found.record);
		if (store_.is_intercepted() && head().value_or(found).version_key != found.version_key)
			return std::nullopt;
		if (added && found.record.revision != 0)
			found.record = converted(std::move(found.record));
		return added.transform([&] { return std::optional(std::move(found)); });
	});
}

Result<PolicyState> PolicyRecords::head() const
{
	PolicyState state;
	const auto version = NW_TRY(store_.get(version_key));
	if (!version) {
		state.record.id = nil_uuid;
		state.record.document = first_document;
		return state;
	}
	state.version_key = version->revision;
	const auto stored = NW_TRY(store_.get(state_key));
	if (!stored)
		return damaged(state_key, "it is missing, but policy/version is there");
	state.record = NW_TRY(record_of(state_key, stored->value));
	NW_TRY(add_edit(state.record));
	const auto confirmation = NW_TRY(store_.get(confirm_key));
	if (confirmation) {
		state.confirmation = NW_TRY(confirmation_of(confirmation->value));
		state.confirmation_key = confirmation->revision;
	}
	return state;
}

Result<std::string> PolicyRecords::value_at(const std::string &key) const
{
	auto stored = NW_TRY(store_.get(key));
	if (!stored)
		return damaged(key, "it is missing");
	return std::move(stored->value);
}

Result<> PolicyRecords::add_edit(PolicyRecord &record) const
{
	if (record.delta.base == 0)
		return {};
	return value_at(numbered(edits_prefix(record.delta.base), record.revision))
		.transform([&](std::string &&edit) { record.delta.edit = std::move(edit); });
}

Result<> PolicyRecords::add_document(PolicyRecord &record) const
{
	const std::string shared = leaderless_content_of(store_, record.revision);
	const std::string key =
		shared.empty() ? numbered(document_prefix, base_of(record)) : shared + "document";
	auto yaml = NW_TRY(store_.get(shared.empty() ? numbered(records::key::policy_yaml, record.revision)
						     : shared + "yaml"));
	record.yaml = std::move(yaml).value_or(state::Record()).value;
	auto document = value_at(key);
	if (document && record.delta.base != 0) {
		const auto since = NW_TRY(edits(record, record.delta.base));
		document = policy::edited(*document, since);
		if (!document)
			return damaged(key, document.error().what);
	}
	return std::move(document).transform(
		[&](std::string &&whole) { record.document = std::move(whole); });
}

Result<std::vector<policy::RuleEdit>> PolicyRecords::edits(const PolicyRecord &record,
							   std::uint64_t after) const
{
	std::vector<policy::RuleEdit> found;
	for (std::uint64_t revision = after + 1; revision <= record.revision; revision++) {
		const std::string key = numbered(edits_prefix(record.delta.base), revision);
		const auto stored = NW_TRY(value_at(key));
		auto edit = policy::edit_of(stored);
		if (!edit)
			return damaged(key, edit.error().what);
		found.push_back(std::move(*edit));
	}
	return found;
}

bool PolicyRecords::takes_newest_language() const
{
	return state::all_members_know(store_, state::policy_language_version) &&
	       state::all_data_planes_know(store_, state::policy_language_version);
}

bool PolicyRecords::takes_edits() const
{
	// A leaderless cluster replicates whole documents, because the base of an edit may lose a conflict.
	return !store_.is_intercepted() && store_.permits(state::policy_edits_version);
}

Result<std::vector<PolicyRecord>> PolicyRecords::history() const
{
	const auto stored = NW_TRY(store_.list(history_prefix));
	std::vector<PolicyRecord> records;
	for (auto entry = stored.rbegin(); entry != stored.rend(); ++entry) {
		auto record = NW_TRY(record_of(entry->key, entry->value));
		records.push_back(std::move(record));
	}
	return records;
}

Result<PolicyRecord> PolicyRecords::at(std::uint64_t revision) const
{
	return as_stored(revision).transform(converted);
}

Result<PolicyRecord> PolicyRecords::as_stored(std::uint64_t revision) const
{
	const std::string key = numbered(history_prefix, revision);
	const auto stored = NW_TRY(store_.get(key));
	if (!stored)
		return fail(ErrorKind::not_found,
			    text("policy revision ", revision, ": not in the history, which holds the last ",
				 history_limit_count));
	auto record = NW_TRY(record_of(key, stored->value));
	NW_TRY(add_edit(record));
	NW_TRY(add_document(record));
	return record;
}

// Revision `needed` is kept at any age, because a confirmation timeout restores it. A document and its edits
// are deleted with the last revision that uses them.
Result<> PolicyRecords::forget_old(const PolicyRecord &next, std::uint64_t needed,
				   std::vector<state::Operation> &operations) const
{
	const auto stored = NW_TRY(store_.list(history_prefix));
	std::set<std::uint64_t> unneeded, bases = {base_of(next)};
	for (const state::Record &entry : stored) {
		const auto revision = parse_number(entry.key.substr(history_prefix.size()), INT64_MAX);
		if (!revision)
			continue;
		// A damaged record must not block a new policy.
		const std::uint64_t base =
			record_of(entry.key, entry.value).transform(base_of).value_or(*revision);
		const bool stays = *revision == needed || *revision + history_limit_count > next.revision;
		(stays ? bases : unneeded).insert(base);
		if (!stays)
			operations.push_back(state::erase(entry.key));
	}
	for (const std::uint64_t base : unneeded)
		if (!bases.contains(base)) {
			operations.push_back(state::erase(numbered(document_prefix, base)));
			operations.push_back(state::erase(numbered(records::key::policy_yaml, base)));
			operations.push_back(state::collect(edits_prefix(base), INT64_MAX));
		}
	return {};
}

Result<std::vector<state::Operation>>
PolicyRecords::changes(const PolicyState &before, const PolicyRecord &next,
		       const std::optional<Confirmation> &confirmation) const
{
	const std::string record = to_json(next);
	std::vector<state::Operation> operations = {
		state::require(version_key, before.version_key),
		state::require(confirm_key, before.confirmation_key),
		state::put(version_key, std::to_string(next.revision)),
		state::put(state_key, record),
		state::put(numbered(history_prefix, next.revision), record),
	};
	// An initializer list would copy the document once more.
	operations.push_back(next.delta.base == 0
				     ? state::put(numbered(document_prefix, next.revision),
						  policy::to_stored(next.document, next.language))
				     : state::put(numbered(edits_prefix(next.delta.base), next.revision),
						  next.delta.edit));
	if (!next.yaml.empty())
		operations.push_back(
			state::put(numbered(records::key::policy_yaml, next.revision), next.yaml));
	if (confirmation)
		operations.push_back(state::put(confirm_key, to_json(*confirmation)));
	else if (before.confirmation)
		operations.push_back(state::erase(confirm_key));
	const std::uint64_t needed = confirmation ? confirmation->previous_revision : 0;
	NW_TRY(forget_old(next, needed, operations));
	return operations;
}

Result<> PolicyRecords::commit(const PolicyState &before, const PolicyRecord &next,
			       const std::optional<Confirmation> &confirmation)
{
	auto operations = NW_TRY(changes(before, next, confirmation));
	const auto written = store_.write({.operations = std::move(operations), .actor = next.author});
	return written ? Result<>{} : std::unexpected(written.error());
}

Result<> PolicyRecords::make_durable()
{
	return store_.consensus().make_durable();
}

// Requiring the revision of confirm_key is not enough, because it restarts with every pending confirmation.
Result<> PolicyRecords::confirm(const PolicyState &before, const PolicyRecord &confirmed,
				const std::string &actor)
{
	const std::string record = to_json(confirmed);
	const auto written = store_.write(
		{.operations = {state::require(version_key, before.version_key),
				state::require(confirm_key, before.confirmation_key),
				state::erase(confirm_key), state::put(state_key, record),
				state::put(numbered(history_prefix, confirmed.revision), record)},
		 .actor = actor});
	return written ? Result<>{} : std::unexpected(written.error());
}

} // namespace neuwerk::daemon
