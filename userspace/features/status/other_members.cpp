// Uses request forwarding in a Raft cluster, and the fabric's request routing in a leaderless one.
#include "features/status/other_members.h"

#include "api/members/fan_out.h"
#include "base/json_fields.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"
#include "controller/modes/fabric/fabric_node.h"

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

constexpr std::int64_t member_token_ttl_s = 60;

class ItemVisitor final : public api::Merge {
public:
	explicit ItemVisitor(const OtherMembers::TakeItem &take) : take_(take) {}

	Result<> add(const json::array &items) override
	{
		try {
			std::ranges::for_each(items, take_);
		} catch (const std::exception &exception) {
			return fail(ErrorKind::corrupt, exception.what());
		}
		return {};
	}
	[[nodiscard]] std::string items() const override
	{
		return "[]";
	}

private:
	const OtherMembers::TakeItem &take_;
};

Result<> add_routed_answer(const std::optional<api::Response> &answer, ItemVisitor &visitor)
{
	if (!answer || answer->status != 200)
		return fail(ErrorKind::unavailable, answer ? api::failure_of(*answer)
							   : "it is down, or requests are not routed to it");
	auto body = json_fields::object_of(answer->body);
	const json::array *items = body ? (*body)["items"].if_array() : nullptr;
	return items ? visitor.add(*items) : fail(ErrorKind::corrupt, "its response has no items");
}

json::object ask_over_fabric(const OtherMembers &cluster, const Link &link, api::PassedRequest question,
			     ItemVisitor &visitor)
{
	// Each member checks the credentials. A caller on the local socket has none, but may mint any token.
	if (question.is_local)
		question.request.headers = {
			{"authorization",
			 "Bearer " + cluster.services.identity
					     .mint({.sub = "local:root", .ttl_s = member_token_ttl_s})
					     .value_or("")}};
	const std::vector<fabric::Member> members = link.members(); // This node is the first.
	json::array errors;
	for (std::size_t index = 1; index < members.size(); index++) {
		const std::string id = fabric::name_of_node(members[index].node);
		if (const auto added = add_routed_answer(
			    cluster.fabric.router().forward(id, question.method, question.request), visitor);
		    !added)
			errors.push_back({{"node_id", id}, {"error", added.error().what}});
	}
	return {{"partial", !errors.empty()},
		{"node_errors", errors},
		{"nodes_queried", members.size()},
		{"nodes_responded", members.size() - errors.size()}};
}

} // namespace

Result<json::object> OtherMembers::ask(const api::Call &call, std::string_view path, std::string_view query,
				       const TakeItem &take) const
{
	api::PassedRequest question = api::question_of(call, "GET", path);
	question.request.query = text(query, "&consistency=local");
	ItemVisitor visitor(take);
	if (!records_fabric.empty() && call.query_value("consistency") != "local")
		return fabric.links().find(records_fabric).map([&](const Link *link) {
			return ask_over_fabric(*this, *link, question, visitor);
		});
	const api::Response response =
		api::asks_one_node(services, call)
			? api::one_node_envelope("[]")
			: api::fan_out(services, {question.request, call.subject, {}, call.is_local}, path,
				       "[]", visitor);
	if (response.status != 200)
		return fail(ErrorKind::unavailable,
			    "the cluster members are not known: " + api::failure_of(response));
	return json::parse(response.body).as_object();
}

} // namespace neuwerk::daemon
