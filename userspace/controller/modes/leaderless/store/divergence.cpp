// Finds the base of each concurrent revision, and refuses those that are no edits of one shared policy.
#include "controller/modes/leaderless/store/divergence.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "base/timestamps.h"
#include "cluster/leaderless/history.h"
#include "controller/modes/leaderless/store/revisions.h"
#include "policy/conversion.h"
#include "store/state/feature_level.h"

namespace neuwerk::leaderless {

namespace {

constexpr std::string_view merge_source = "merge";

std::uint64_t number_of(const Replica &replica, Id version)
{
	const Versions &history = replica.versions_of(policy_name);
	return numbers_of(history).at(std::ranges::find(history, version, &Version::id) - history.begin());
}

boost::json::object record_of(Content &content)
{
	return json_fields::object_of(content["record"]).value_or(boost::json::object());
}

PolicyText text_of(Content &&content)
{
	const bool is_newest = record_of(content)["language"] == policy::language_version;
	return {policy::from_stored(std::move(content["document"])),
		is_newest ? std::move(content["yaml"]) : ""};
}

// Returns why a revision without a successor must not be merged, or an empty text.
std::string obstacle_of(const Version &tip, Content &content, boost::json::object &winner)
{
	boost::json::object record = record_of(content);
	const std::string source = json_fields::text_member(record, "source").value_or("");
	if (tip.stamp_ms == 0)
		return "was written before its node joined";
	// A merge of two versions of a file would be a policy that the file never had.
	if (source != "admin-api" && source != "rollback" && source != merge_source)
		return text("has the source ", source);
	// An operator may have left a conflict from before the upgrade as it is.
	if (record["language"] != policy::language_version)
		return "was written before all members were upgraded";
	if (content.contains("confirmation"))
		return "is not confirmed";
	return record["mode"] != winner["mode"] || record["name"] != winner["name"]
		       ? "has another name or mode"
		       : "";
}

} // namespace

std::vector<Id> diverged_versions(const Replica &replica)
{
	const Versions &history = replica.versions_of(policy_name);
	std::vector<Id> ids;
	for (const Id conflict : unacknowledged_conflicts(replica))
		for (const Version &version : history)
			if (version.revision.id == conflict && is_tip(history, version))
				ids.push_back(version.id);
	if (!ids.empty())
		ids.insert(ids.begin(), history.back().id);
	return ids;
}

Result<Divergence> divergence_of(const state::Store &store, const Replica &replica)
{
	if (!state::all_members_know(store, state::policy_language_version))
		return fail(ErrorKind::conflict, "not all members are upgraded");
	Versions candidates = replica.versions_of(policy_name), merged;
	if (const Version *first = winner_of(replica.versions_of(first_policy_name)))
		candidates.push_back(*first);
	Divergence divergence{};
	boost::json::object winner;
	for (const Id id : diverged_versions(replica)) {
		const Version &tip = *replica.find(id);
		const std::uint64_t revision = number_of(replica, id);
		auto content = NW_TRY(read_content(store, id));
		if (merged.empty())
			winner = record_of(content);
		if (const std::string obstacle = obstacle_of(tip, content, winner); !obstacle.empty())
			return fail(ErrorKind::conflict, text("revision ", revision, ' ', obstacle));
		if (merged.empty())
			divergence = {text_of(std::move(content)), revision};
		else if (const Version *base = common_base(candidates, tip, merged))
			divergence.losers.push_back({text_of(NW_TRY(read_content(store, base->id))),
						     text_of(std::move(content)), revision});
		else
			return fail(ErrorKind::conflict,
				    text("the history lacks the base of revision ", revision));
		merged.push_back(tip);
	}
	return divergence;
}

Result<Item> revision_of_merge(PolicyText merged, const state::Store &store, const Replica &replica,
			       std::int64_t now_ms)
{
	const std::vector<Id> ids = diverged_versions(replica);
	const Version &winner = replica.versions_of(policy_name).back();
	std::string numbers;
	for (std::size_t left = ids.size(); left-- > 0;) // The winner has the highest number.
		numbers += text(number_of(replica, ids[left]), left > 1 ? ", " : left == 1 ? " and " : "");
	auto won = NW_TRY(read_content(store, winner.id));
	boost::json::object record = record_of(won);
	for (const char *field : {"request", "confirm_request", "confirm_time", "has_conversions"})
		record.erase(field);
	record["revision"] = number_of(replica, winner.id) + 1;
	record["author"] = "neuwerkd";
	record["source"] = merge_source;
	record["message"] = text("merged the concurrent revisions ", numbers);
	record["time"] = format_time(now_ms);
	if (policy::has_conversions(merged.document))
		record["has_conversions"] = true;
	Content content{{"record", boost::json::serialize(record)}};
	content["document"] = policy::to_stored(merged.document);
	content["yaml"] = std::move(merged.yaml);
	Item item = revision_of(std::move(content), replica, now_ms);
	// No user has written anything since the winner, so the merge must not override a later write.
	item.version.stamp_ms = winner.stamp_ms;
	for (const Id id : ids)
		std::erase(item.version.revision.conflicts, replica.find(id)->revision.id);
	return item;
}

} // namespace neuwerk::leaderless
