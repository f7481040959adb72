// Gives each conflict a sentence of its own, because the caller chooses a side by that sentence.
#include "policy/merge/conflicts.h"

#include "base/text.h"
#include "policy/document/document.h"
#include "policy/merge/values.h"

namespace neuwerk::policy::merging {

namespace {

constexpr std::size_t shown_limit_bytes = 4096; // of one version

std::string shown(const Node &version)
{
	std::string yaml = is_absent(version) ? "" : write_yaml(version);
	if (yaml.size() > shown_limit_bytes) // Without a line break before the limit, nothing remains.
		yaml.replace(yaml.rfind('\n', shown_limit_bytes) + 1, std::string::npos,
			     "# The rest is not shown.\n");
	return yaml;
}

} // namespace

Side Conflicts::add(std::string what, const ThreeWay<Node> &versions)
{
	count_++;
	if (is_above_limit())
		return Side::theirs;
	if (const std::size_t number = ++repetitions_[what]; number > 1)
		what += text(" (", number, ')');
	listed_.push_back({what + '.', shown(versions.mine), shown(versions.theirs)});
	return keep_mine_->contains(listed_.back().what) ? Side::mine : Side::theirs;
}

Result<std::vector<MergeConflict>> Conflicts::list() &&
{
	if (is_above_limit())
		return fail(ErrorKind::conflict,
			    text("the changes have more than ", merge_conflict_limit_count, " conflicts"));
	return std::move(listed_);
}

std::optional<Side> changed_side(const ThreeWay<std::string> &fingerprints)
{
	if (fingerprints.mine == fingerprints.base || fingerprints.mine == fingerprints.theirs)
		return Side::theirs;
	return fingerprints.theirs == fingerprints.base ? std::optional(Side::mine) : std::nullopt;
}

} // namespace neuwerk::policy::merging
