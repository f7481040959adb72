// States the promises of leaderless replication in terms of which writes each writer had received.
#include "oracle.h"

#include "cluster/leaderless/history.h"

#include <algorithm>

namespace neuwerk::leaderless::simulation {

std::size_t index_of(const Item &item)
{
	return std::stoul(item.content.at("write"));
}

std::vector<std::size_t> Oracle::select(const std::string &name, bool only_unreplaced) const
{
	WriteSet chosen = surviving;
	std::vector<std::size_t> found;
	for (std::size_t i = writes.size(); i-- > 0;)
		if (chosen[i] && writes[i].name == name) {
			found.push_back(i);
			if (only_unreplaced)
				chosen &= ~writes[i].past;
		}
	return found;
}

// Two slow clocks can agree that a correct timestamp is in the future, and move it.
bool Oracle::is_later(const Write &a, const Write &b) const
{
	return a.has_true_clock && b.has_true_clock && !had_slow_clock && a.true_ms > b.true_ms;
}

std::string Oracle::check_deletions(std::size_t winner) const
{
	const Write &won = writes[winner];
	for (const std::size_t deletion : select(won.name, false)) {
		if (writes[deletion].kind != Kind::deleted || won.past[deletion])
			continue;
		// Only a creation that the deleting node did not know can have brought the record back.
		if (std::ranges::none_of(select(won.name, false), [&](std::size_t i) {
			    return (i == winner || won.past[i]) && !writes[i].is_edit &&
				   !writes[deletion].past[i];
		    }))
			return "a deletion was undone";
	}
	return "";
}

std::string Oracle::check_record(const std::string &name, const Item *winner) const
{
	const auto candidates = select(name, true);
	if (winner && std::ranges::count(candidates, index_of(*winner)) == 0)
		return "a replaced or refused write is visible";
	for (const std::size_t index : candidates) {
		const Write &write = writes[index];
		if (std::ranges::any_of(select(name, false), [&](std::size_t i) {
			    return writes[i].kind == Kind::deleted && !write.past[i];
		    }))
			continue;
		if (!winner)
			return "a write has disappeared";
		const Write &won = writes[index_of(*winner)];
		if (write.kind > won.kind)
			return write.kind == Kind::revoked ? "a revocation was undone"
							   : "a default replaced a write";
		if (write.kind == won.kind && won.kind != Kind::provisional && is_later(write, won))
			return "a write lost to an earlier one";
	}
	return winner ? check_deletions(index_of(*winner)) : "";
}

std::string Oracle::check_policy(const Versions &history, const Disk &disk) const
{
	const auto candidates = select(std::string(policy_name), true);
	if (history.empty())
		return "the policy has disappeared";
	const auto write_of = [&](const Version &version) { return index_of(disk.items.at(version.id)); };
	const std::size_t head = write_of(history.back());
	if (std::ranges::count(candidates, head) == 0)
		return "a replaced policy is current";
	for (const std::size_t index : candidates) {
		const auto kept = std::ranges::find(history, index, write_of);
		if (kept == history.end())
			return "a losing policy left the history";
		if (index != head && std::ranges::count(conflicts_of(history), kept->revision.id) == 0)
			return "a policy conflict is not reported";
		if (is_later(writes[index], writes[head]))
			return "a policy lost to an earlier one";
	}
	return "";
}

std::string Oracle::check(const Replica &replica, const Disk &disk) const
{
	std::set<std::string> names;
	for (std::size_t i = 0; i < writes.size(); i++)
		if (surviving[i])
			names.insert(writes[i].name);
	for (const std::string &name : names) {
		const Version *winner = winner_of(replica.versions_of(name));
		std::string broken =
			name == policy_name
				? check_policy(replica.versions_of(name), disk)
				: check_record(name, winner ? &disk.items.at(winner->id) : nullptr);
		if (!broken.empty())
			return broken;
	}
	return "";
}

} // namespace neuwerk::leaderless::simulation
