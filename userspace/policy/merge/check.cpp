// Compares the merged policy with each side in turn, so that only three policies are in memory.
#include "policy/merge/check.h"

#include "policy/access/access.h"
#include "policy/dns/connection.h"

namespace neuwerk::policy {

Result<MergeCheck> check_merge(const ThreeWay<std::string_view> &documents, std::string_view merged,
			       const LoadVersion &load, const sets::Lists &feeds)
{
	const auto view_of = [](const MergeVersion &version) {
		return names::PolicyView{version.policy, version.compiled, version.rules};
	};
	const auto result = NW_TRY(load(merged));
	const auto base = NW_TRY(load(documents.base));
	MergeCheck check;
	for (const Side side : edited_sides) {
		const auto own = NW_TRY(load(documents[side]));
		access_review::Changes changes =
			access_review::reopenings(view_of(*base), view_of(*own), view_of(*result), feeds);
		check.is_complete &= changes.is_complete;
		for (access_review::Change &change : changes.items)
			check.reopened.push_back({side, std::move(change.sentence)});
	}
	for (const TestResult &test : names::run_all_tests(result->policy, result->compiled))
		if (!test.passed)
			check.failing_tests.push_back(test.name);
	return check;
}

} // namespace neuwerk::policy
