// Defines the commands of a leaderless cluster: cluster merge, acknowledge and forget.
#include "nouns.h"

namespace neuwerk::cli {

namespace {

constexpr std::chrono::minutes merge_timeout{5}; // It copies every revision of the policy.

Result<> change_cluster(const Session &session, const Request &request, const std::string &outcome)
{
	return session.client().send(request).transform([&](const Answer &) {
		session.done(outcome, Json::object({{"result", outcome}}));
	});
}

Result<> merge_node(const Session &session)
{
	const auto merged = change_cluster(
		session, {.method = "POST", .path = "/api/v1/cluster/merge", .patience = merge_timeout},
		"this node is no longer separate");
	if (const auto now = merged.and_then([&] { return session.client().get("/api/v1/cluster/records"); }))
		if (!now->json["conflicts"].items().empty())
			session.warn("the policies differed, and that of the running cluster stays: see "
				     "`neuwerkctl status`");
	return merged;
}

Result<> acknowledge_conflicts(const Session &session)
{
	return change_cluster(session, {.method = "POST", .path = "/api/v1/cluster/acknowledge"},
			      "the policy conflicts are acknowledged");
}

Result<> forget_member(const Session &session)
{
	const std::string member = session.words.get("MEMBER");
	return change_cluster(
		session,
		{.method = "DELETE", .path = "/api/v1/cluster/records/members/" + percent_encoded(member)},
		"member " + member + " is forgotten");
}

} // namespace

std::vector<Handler> leaderless_handlers()
{
	return {
		{.words = "cluster merge", .run = merge_node},
		{.words = "cluster acknowledge", .run = acknowledge_conflicts},
		{.words = "cluster forget", .run = forget_member},
	};
}

} // namespace neuwerk::cli
