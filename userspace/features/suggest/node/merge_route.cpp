// Reads the three versions, merges their values and their lines, and checks the result on this node.
#include "features/suggest/node/merge_route.h"

#include "api/handling/handling.h"
#include "base/heap.h"
#include "controller/sets/named/named_sets.h"
#include "features/suggest/node/responses.h"
#include "policy/document/document.h"
#include "policy/merge/check.h"
#include "policy/merge/lines.h"
#include "policy/merge/merge.h"

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

struct MergeRequest {
	policy::ThreeWay<std::string> documents;
	std::set<std::string> keep_mine;
	std::optional<std::uint64_t> revision; // of theirs, if that is the current policy
};

Result<MergeRequest> read_request(api::PolicyControl &policies, const std::string &body)
{
	MergeRequest request;
	auto &[base, mine, theirs] = request.documents;
	std::int64_t base_revision = -1;
	std::vector<std::string> keep_mine;
	api::Fields fields(body);
	fields.required("mine", mine);
	fields.optional("base", base);
	fields.optional("base_revision", base_revision);
	fields.optional("theirs", theirs);
	fields.optional("keep_mine", keep_mine);
	if (base.empty() == (base_revision < 0))
		fields.refuse("set either base or base_revision");
	NW_TRY(fields.result());
	request.keep_mine.insert(keep_mine.begin(), keep_mine.end());
	if (base_revision >= 0)
		base = NW_TRY(base_revision == 0
				      ? source_of({.document = first_document})
				      : policies.policy_at(static_cast<std::uint64_t>(base_revision))
						.and_then(source_of));
	if (theirs.empty()) {
		const api::PolicyRecord current = NW_TRY(policies.policy());
		theirs = NW_TRY(source_of(current));
		request.revision = current.revision;
	}
	return request;
}

// An invalid version leaves the check incomplete. The validation of the result reports its errors.
policy::MergeCheck checked(const ProposalDependencies &deps,
			   const policy::ThreeWay<std::string_view> &documents, std::string_view merged)
{
	const auto load = [&](std::string_view document) -> Result<std::unique_ptr<policy::MergeVersion>> {
		const auto complete = NW_TRY(deps.services.policies.with_defaults(std::string(document)));
		auto draft = NW_TRY(deps.status.monitor().compile(complete));
		return std::make_unique<policy::MergeVersion>(std::move(draft.policy),
							      std::move(draft.compiled));
	};
	return policy::check_merge(documents, merged, load,
				   deps.status.named_sets().lists(sets::ListKind::feed))
		.value_or(policy::MergeCheck{.is_complete = false});
}

Result<json::object> merge_json(const ProposalDependencies &deps, const std::string &body)
{
	if (!deps.status.observer())
		return fail(ErrorKind::unavailable, "neuwerkd is starting");
	const MergeRequest request = NW_TRY(read_request(deps.services.policies, body));
	const auto documents =
		request.documents.transform([](const std::string &text) { return std::string_view(text); });
	const LargeWork work(documents.base.size() + documents.mine.size() + documents.theirs.size());
	const policy::Merged merged = NW_TRY(policy::merge_documents(documents, request.keep_mine));
	const auto [lines, is_accepted] = policy::merge_lines(
		documents, [&](const std::string &text) { return policy::has_value(text, merged.document); });
	const std::string document = is_accepted ? lines : policy::write_yaml(merged.document);
	const policy::MergeCheck check = checked(deps, documents, document);
	json::array conflicts, reopened;
	for (const auto &[what, mine, theirs] : merged.conflicts)
		conflicts.push_back({{"what", what}, {"mine", mine}, {"theirs", theirs}});
	for (const auto &[side, sentence] : check.reopened)
		reopened.push_back({{"closed_by", side == policy::Side::mine ? "mine" : "theirs"},
				    {"sentence", sentence}});
	return json::object{{"document", document},
			    {"revision", request.revision ? json::value(*request.revision) : json::value()},
			    {"merged_lines", is_accepted ? json::value() : json::value(lines)},
			    {"conflicts", std::move(conflicts)},
			    {"reopened", std::move(reopened)},
			    {"complete", check.is_complete}};
}

} // namespace

api::Response merge_policies(const ProposalDependencies &deps, const api::Call &call)
{
	return json_response(merge_json(deps, call.request.body));
}

} // namespace neuwerk::daemon
