// Merges one losing revision after the other into the winner, and then checks the result against each.
#include "controller/modes/leaderless/merged_policy.h"

#include "base/heap.h"
#include "base/text.h"
#include "policy/document/document.h"
#include "policy/merge/lines.h"
#include "policy/merge/merge.h"

namespace neuwerk::daemon {

namespace {

using leaderless::Divergence;
using leaderless::PolicyText;

std::unexpected<Error> refusal(std::string reason)
{
	if (reason.ends_with('.'))
		reason.pop_back();
	return fail(ErrorKind::conflict, std::move(reason));
}

Result<PolicyText> with_branch(const PolicyText &current, const Divergence::Branch &branch,
			       const MergeContext &context)
{
	const auto merged = NW_TRY(
		policy::merge_documents({branch.base.document, branch.tip.document, current.document}));
	if (!merged.conflicts.empty())
		return refusal(merged.conflicts.front().what);
	const policy::Terms terms{.writer = policy::Writer::record, .conversion = policy::Conversion::none};
	auto accepted = NW_TRY(policy::accept(policy::write_json(merged.document, policy::Layout::compact),
					      policy::Syntax::json, terms));
	PolicyText result{std::move(accepted.stored), ""};
	if (branch.base.yaml.empty() || branch.tip.yaml.empty() || current.yaml.empty())
		return result;
	const policy::Node wanted = NW_TRY(policy::read_json(result.document));
	auto lines = policy::merge_lines(
		{branch.base.yaml, branch.tip.yaml, current.yaml}, [&](const std::string &yaml) {
			const auto read =
				context.with_defaults(yaml).and_then([&](const std::string &complete) {
					return policy::accept(complete, policy::syntax_of(complete), terms);
				});
			return read && policy::has_value(read->stored, wanted);
		});
	result.yaml = lines.is_accepted ? std::move(lines.text) : "";
	return result;
}

Result<> check_branch(const Divergence &divergence, const Divergence::Branch &branch,
		      const std::string &merged, const MergeContext &context)
{
	const auto load = [&](std::string_view document) -> Result<std::unique_ptr<policy::MergeVersion>> {
		auto parsed = NW_TRY(policy::parse(document, policy::Syntax::json));
		auto compiled = NW_TRY(context.compile(parsed));
		return std::make_unique<policy::MergeVersion>(std::move(parsed), std::move(compiled));
	};
	const auto check = NW_TRY(
		policy::check_merge({branch.base.document, branch.tip.document, divergence.winner.document},
				    merged, load, context.feeds));
	if (!check.reopened.empty()) {
		const auto &[side, sentence] = check.reopened.front();
		return refusal(text("a merge would open what revision ",
				    side == policy::Side::mine ? branch.revision : divergence.revision,
				    " has closed: ", sentence));
	}
	if (!check.is_complete)
		return refusal(
			"a merge may open what one revision has closed, and the comparison is not complete");
	if (!check.failing_tests.empty())
		return refusal(
			text("a merge would fail the test ", neuwerk::quoted(check.failing_tests.front())));
	return {};
}

} // namespace

Result<PolicyText> merged_policy(const Divergence &divergence, const MergeContext &context)
{
	const LargeWork work(divergence.winner.document.size());
	PolicyText merged = divergence.winner;
	for (const Divergence::Branch &branch : divergence.losers)
		merged = NW_TRY(with_branch(merged, branch, context));
	for (const Divergence::Branch &branch : divergence.losers)
		NW_TRY(check_branch(divergence, branch, merged.document, context));
	return merged;
}

} // namespace neuwerk::daemon
