// Counts the voters that can fail without loss of quorum.
#include "cluster/raft/failure_tolerance.h"

#include "base/json_fields.h"
#include "base/text.h"
#include "cluster/pki/pki.h"

#include <algorithm>

namespace neuwerk::cluster {

namespace {

using consensus::NodeId;

// Returns why this voter would not count towards a quorum, or an empty string if it would.
std::string absence_of(const Situation &now, NodeId voter)
{
	const consensus::Status &status = now.status;
	if (voter == status.self)
		return status.accepts_writes || status.leader == 0 ? ""
								   : text("takes no writes: ", status.detail);
	if (!now.reachable.contains(voter))
		return "is gone";
	if (now.set_back.contains(voter))
		return "was set back to an older state of its disk";
	if (now.unheard.contains(voter)) // the leader's view of its log predates its start
		return "has just started";
	if (status.role != consensus::Role::leader)
		return "";
	const auto member = std::ranges::find(status.members, voter, &consensus::Status::Member::node);
	const consensus::Index matched = member == status.members.end() ? 0 : member->progress.matched;
	return matched != 0 && matched >= now.due ? "" : "has not caught up";
}

} // namespace

Margin failure_tolerance_of(const Situation &now)
{
	const consensus::Configuration &members = now.status.configuration;
	std::optional<std::size_t> losses;
	std::string missing;
	for (const auto *voters : {&members.voters, &members.outgoing}) {
		if (voters->empty())
			continue;
		std::size_t present = 0;
		for (const NodeId voter : *voters) {
			const std::string absence = absence_of(now, voter);
			present += absence.empty() ? 1 : 0;
			const std::string line = text(name_of_member(now, voter), " votes and ", absence);
			if (!absence.empty() && !missing.contains(line))
				missing += text(missing.empty() ? "" : "; ", line);
		}
		const std::size_t needed = voters->size() / 2 + 1;
		losses = std::min(losses.value_or(SIZE_MAX), present - std::min(present, needed));
	}
	if (now.status.leader == 0)
		return {0, text("there is no leader, so writes are refused", missing.empty() ? "" : ": ",
				missing)};
	if (losses.value_or(0) != 0)
		return {*losses, ""};
	if (missing.empty())
		missing = members.voters.size() == 1 ? "no other node votes" : "both voters are needed";
	return {0, text("one more loss stops writes: ", missing)};
}

std::string to_json(const ToldMargin &told)
{
	return json_fields::Writer()
		.set_decimal("leader", told.leader)
		.set_decimal("term", told.term)
		.set_decimal("losses", told.margin.losses)
		.set("warning", told.margin.warning)
		.json();
}

Result<ToldMargin> told_margin_of(const state::Record &record)
{
	json_fields::Reader fields(record.value, text("margin: ", record.key));
	ToldMargin told{.leader = fields.decimal("leader"),
			.term = fields.decimal("term"),
			.margin = {fields.decimal("losses"), fields.text("warning")}};
	NW_TRY(fields.check());
	return told;
}

} // namespace neuwerk::cluster
