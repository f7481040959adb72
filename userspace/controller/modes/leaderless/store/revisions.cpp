// Converts policy revisions to and from versions. The content of a revision has the parts `record`,
// `document`, `yaml`, `node` and `confirmation`.
//
// A conflict renumbers revisions. So that no transaction has to move many documents, a record of the history
// names its version, and only the current document is copied to its usual key.
#include "controller/modes/leaderless/store/revisions.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "controller/policy/policy_records.h"
#include "cluster/leaderless/history.h"
#include "store/records/records.h"

namespace neuwerk::leaderless {

namespace json = boost::json;
namespace key = records::key;

namespace {

static_assert(history_limit_count == daemon::PolicyRepository::history_limit_count);

constexpr Id first_policy_fallback = 1; // Revision::fallback; 0 means the built-in deny
using Numbered = std::map<std::uint64_t, const Version *>;

json::object parse_part(const std::string &part)
{
	return json_fields::object_of(part).value_or(json::object());
}

std::int64_t integer_of(const json::object &fields, std::string_view name)
{
	return json_fields::integer_member(fields, name).value_or(0);
}

std::uint64_t document_hash_of(Content &content)
{
	return hash_of(content["document"]) ^ hash_of(json::serialize(parse_part(content["record"])["mode"]));
}

Numbered numbered_history(const Replica &replica)
{
	const Versions &history = replica.versions_of(policy_name);
	const std::vector<std::uint64_t> numbers = numbers_of(history);
	Numbered numbered;
	for (std::size_t i = 0; i < history.size(); i++)
		numbered[numbers[i]] = &history[i];
	if (const Version *first = winner_of(replica.versions_of(first_policy_name));
	    first && (history.empty() || numbers.front() == 2 ||
		      history.back().revision.fallback == first_policy_fallback))
		numbered[1] = first;
	return numbered;
}

// Returns nullopt also while the fallback has not arrived, because the rollback needs it.
std::optional<std::string> confirmation_of(const Numbered &history, Projection &projection)
{
	const auto &[number, head] = *history.rbegin();
	const Id fallback = head->revision.fallback;
	const auto previous = std::ranges::find_if(history, [&](const auto &pair) {
		return fallback == first_policy_fallback ? pair.first == 1
							 : pair.second->revision.id == fallback;
	});
	const json::object asked = parse_part(projection.part(head->id, "confirmation"));
	if (asked.empty() || (fallback != 0 && previous == history.end()))
		return std::nullopt;
	// The deadline moves back with a timestamp that is corrected.
	const std::int64_t deadline_ms =
		std::min(integer_of(asked, "deadline_ms"), head->stamp_ms + integer_of(asked, "window_ms"));
	return json::serialize(json::object{{"revision", number},
					    {"previous_revision", fallback == 0 ? 0 : previous->first},
					    {"deadline_ms", deadline_ms}});
}

} // namespace

bool is_first_policy(const std::string &history_record)
{
	json::object record = parse_part(history_record);
	return integer_of(record, "revision") == 1 &&
	       (record["source"] == "init" || record["source"] == "import");
}

std::vector<Id> unacknowledged_conflicts(const Replica &replica)
{
	std::vector<Id> conflicts = conflicts_of(replica.versions_of(policy_name));
	std::erase_if(conflicts,
		      [&](Id id) { return replica.table().contains(text(key::acknowledged_conflicts, id)); });
	return conflicts;
}

Item revision_of(Content content, const Replica &replica, std::int64_t written_ms)
{
	json::object record = parse_part(content["record"]);
	record.erase("delta");
	content["record"] = json::serialize(record);
	Revision revision{.number = static_cast<std::uint64_t>(integer_of(record, "revision")),
			  .document_hash = document_hash_of(content),
			  .conflicts = unacknowledged_conflicts(replica)};
	revision.conflicts.resize(std::min(revision.conflicts.size(), conflict_limit_count));
	if (content.contains("confirmation")) {
		json::object confirmation = parse_part(content["confirmation"]);
		const Numbered history = numbered_history(replica);
		const auto previous = history.find(
			static_cast<std::uint64_t>(integer_of(confirmation, "previous_revision")));
		if (previous != history.end())
			revision.fallback = previous->second->is_default() ? first_policy_fallback
									   : previous->second->revision.id;
		confirmation["window_ms"] = integer_of(confirmation, "deadline_ms") - written_ms;
		content["confirmation"] = json::serialize(confirmation);
	}
	Version version{.name = std::string(policy_name), .revision = std::move(revision)};
	for (const Version &first : replica.versions_of(first_policy_name))
		version.seen[first.writer] = first.counter;
	return {std::move(version), std::move(content)};
}

Result<Item> revision_of_write(Operations operations, const state::Store &store, const Replica &replica,
			       std::int64_t now_ms)
{
	constexpr std::array<std::pair<std::string_view, const char *>, 5> parts{
		{{key::policy_state, "record"},
		 {key::policy_documents, "document"},
		 {key::policy_yaml, "yaml"},
		 {key::policy_edits, "edit"},
		 {key::policy_confirmation, "confirmation"}}};
	Content content;
	for (state::Operation &operation : operations)
		for (const auto &[prefix, part] : parts)
			if (operation.kind == state::Operation::Kind::put &&
			    operation.key.starts_with(prefix))
				content[part].swap(operation.value);
	const Versions &history = replica.versions_of(policy_name);
	const bool confirms = !content.contains("document");
	const bool times_out = parse_part(content["record"])["source"] == "confirm-timeout";
	if (content.contains("edit") || ((confirms || times_out) && history.empty()))
		return fail(ErrorKind::conflict, "this node has joined its cluster meanwhile: try again");
	if (confirms) {
		auto confirmed = NW_TRY(read_content(store, history.back().id));
		confirmed.erase("confirmation");
		content.merge(confirmed);
	}
	Item item = revision_of(std::move(content), replica, now_ms);
	Revision &revision = item.version.revision;
	if (confirms) {
		revision.id = history.back().revision.id;
		revision.is_confirmed = true;
	} else if (times_out) {
		// Every member writes this rollback, and the copies are one revision. It competes with the
		// time of the policy that it restores, because no user has written that one again.
		revision.id = hash_of(text(history.back().revision.id));
		revision.is_automatic = true;
		item.version.stamp_ms = cluster_first_policy_ms;
		for (const Version &version : history)
			if (version.revision.id == history.back().revision.fallback)
				item.version.stamp_ms = version.stamp_ms;
	}
	return item;
}

Result<std::optional<Item>> revision_of_unversioned(const state::Record &record, state::Store &store,
						    const Replica &replica, std::int64_t now_ms)
{
	const json::object fields = parse_part(record.value);
	const Id id = hash_of(record.value);
	if (fields.contains(daemon::leaderless_version_field) ||
	    std::ranges::any_of(replica.versions_of(policy_name),
				[&](const Version &version) { return version.revision.id == id; }))
		return std::nullopt;
	const std::int64_t number = integer_of(fields, "revision");
	auto whole = daemon::PolicyRecords(store).as_stored(static_cast<std::uint64_t>(number));
	const auto confirmation = store.get(key::policy_confirmation);
	if (!whole || !confirmation)
		return std::unexpected(whole ? confirmation.error() : whole.error());
	Content content{{"record", record.value}};
	content["document"] = std::move(whole->document);
	content["yaml"] = std::move(whole->yaml);
	if (const std::string pending = confirmation->value_or(state::Record()).value;
	    integer_of(parse_part(pending), "revision") == number)
		content["confirmation"] = pending;
	const std::int64_t written_ms = std::min(record.changed_ms, now_ms);
	Item item = revision_of(std::move(content), replica, written_ms);
	item.version.stamp_ms = written_ms;
	item.version.revision.id = id;
	return item;
}

Item revision_of_first_policy(Version first, Content content)
{
	first.id = hash_of(text(first.id));
	first.name = policy_name;
	first.kind = Kind::value;
	first.stamp_ms = cluster_first_policy_ms;
	first.revision = {.id = first.id, .number = 1, .document_hash = document_hash_of(content)};
	return {std::move(first), std::move(content)};
}

void project_policy(const Replica &replica, Projection &projection)
{
	const Numbered history = numbered_history(replica);
	if (history.empty())
		return;
	Content wanted;
	for (const auto &[number, version] : history) {
		json::object record = parse_part(projection.part(version->id, "record"));
		record["revision"] = number;
		record[daemon::leaderless_version_field] = text(version->id);
		wanted[daemon::numbered(key::policy_history, number)] = json::serialize(record);
	}
	for (const state::Record &stored : projection.list(key::policy_history))
		if (!wanted.contains(stored.key))
			projection.add(state::erase(stored.key));
	for (const auto &[history_key, record] : wanted)
		projection.set(history_key, record);
	projection.set(key::policy_confirmation, confirmation_of(history, projection));
	if (!projection.set(key::policy_state, wanted.rbegin()->second))
		return;
	const auto &[number, head] = *history.rbegin();
	for (const std::string_view prefix : {key::policy_documents, key::policy_yaml, key::policy_edits})
		projection.add(state::collect(std::string(prefix), INT64_MAX));
	projection.add(state::put(std::string(key::policy_version), text(number)));
	projection.add(state::put(daemon::numbered(key::policy_documents, number),
				  projection.part(head->id, "document")));
}

} // namespace neuwerk::leaderless
