// Collects the conflicts of a merge, and says which side wins each.
#pragma once

#include "policy/merge/merge.h"

#include <map>
#include <optional>

namespace neuwerk::policy::merging {

class Conflicts {
public:
	explicit Conflicts(const std::set<std::string> &keep_mine) : keep_mine_(&keep_mine) {}

	// Returns the winner. `versions` are shown with the sentence.
	Side add(std::string what, const ThreeWay<Node> &versions);
	[[nodiscard]] bool is_above_limit() const
	{
		return count_ > merge_conflict_limit_count;
	}
	// Fails with conflict above the limit.
	[[nodiscard]] Result<std::vector<MergeConflict>> list() &&;

private:
	const std::set<std::string> *keep_mine_;
	std::vector<MergeConflict> listed_;
	std::map<std::string, std::size_t> repetitions_;
	std::size_t count_ = 0;
};

// Returns the side whose fingerprint stays, or nullopt if both sides have changed it differently.
[[nodiscard]] std::optional<Side> changed_side(const ThreeWay<std::string> &fingerprints);

} // namespace neuwerk::policy::merging
