// Serves the routes of a leaderless cluster, and adds the number of copies to the answer of each write.
#include "controller/modes/leaderless/leaderless_node.h"

#include "api/handling/services.h"
#include "base/printable.h"
#include "base/text.h"
#include "controller/modes/fabric/fabric_node.h"
#include "controller/modes/fabric/fabric_peers.h"
#include "controller/modes/leaderless/leaderless_peers.h"
#include "controller/modes/leaderless/replication_thread.h"
#include "store/records/records.h"

namespace neuwerk::daemon {

namespace {

// The short wait lets a client behind a load balancer read its own write at the next member.
constexpr Duration short_wait = std::chrono::seconds(2), required_wait = std::chrono::seconds(10);
constexpr std::size_t named_member_limit_count = 8;

// clang-format off
constexpr std::string_view records_schema = R"({"title": "LeaderlessStatus", "type": "object", "properties": {
"mode": {"type": "string", "enum": ["leaderless", "separate"]}, "fabric": {"type": "string"},
"digest": {"type": "string", "description": "equal at members that have the same records"},
"members": {"type": "array", "items": {"title": "LeaderlessMember", "type": "object", "properties": {"id": {"type": "string"}, "name": {"type": "string"},
"endpoint": {"type": "string"}, "self": {"type": "boolean"}, "up": {"type": "boolean"}, "current": {"type": "boolean"},
"fault": {"type": "string"}, "instance_id": {"type": ["string", "null"], "description": "of its EC2 instance, with discovery by tag"}}}},
"conflicts": {"type": "array", "items": {"type": "object", "properties": {"revision": {"type": "integer"},
"node": {"type": "string"}, "author": {"type": "string"}, "time": {"type": "string"}, "message": {"type": "string"}}}},
"held_writes": {"type": "integer"}, "warnings": {"type": "array", "items": {"type": "string"}}}})";
// clang-format on

using Changes = Result<std::vector<state::Operation>>;

Changes acknowledge_conflicts(const RecordsStatus &status, const std::string &author)
{
	if (status.conflicts.empty())
		return fail(ErrorKind::not_found, "there is no policy conflict to acknowledge");
	std::vector<state::Operation> changes;
	changes.reserve(status.conflicts.size());
	for (const leaderless::Conflict &conflict : status.conflicts)
		changes.push_back(
			state::put(text(records::key::acknowledged_conflicts, conflict.id), author));
	return changes;
}

Changes forget_member(const RecordsStatus &status, const std::string &name)
{
	std::vector<RecordsMember> named = status.members;
	std::erase_if(named, [&](const RecordsMember &member) {
		return name != member.id && name != member.name && name != member.endpoint;
	});
	if (named.empty())
		return fail(ErrorKind::not_found,
			    text("no member has the name, id or address '", printable(name), '\''));
	if (named.size() > 1)
		return fail(ErrorKind::conflict,
			    text("several members match '", printable(name), "': use the id"));
	if (named[0].is_up || named[0].is_self)
		return fail(ErrorKind::conflict,
			    text("member ", printable(named[0].label()), " is up: stop it first"));
	return removal_of(named[0]);
}

Result<> check_write(const api::Call &call, const Link *link)
{
	if (const std::string wait = call.query_value("wait").value_or("all");
	    wait != "all" && wait != "required")
		return fail(ErrorKind::invalid_argument,
			    text("wait: '", printable(wait), "' is not required or all"));
	// A clone has left the fabric, and resetting its identity replaces its store.
	if (const Link::View view = link ? link->view() : Link::View(); view.status.has_stopped)
		return fail(ErrorKind::conflict, "this write would reach no other member: " + view.fault);
	return {};
}

Result<> write_changes(state::Store &store, const std::string &author, Changes changes)
{
	if (!changes)
		return std::unexpected(changes.error());
	return store.write({std::move(*changes), author}).transform([](state::Index) {});
}

api::Response no_content(const Result<> &result)
{
	return result ? api::Response{.status = 204} : api::error_response(result.error());
}

} // namespace

Result<> LeaderlessNode::acknowledge(const std::string &author)
{
	const auto now = NW_TRY(status());
	return write_changes(cluster_.store(), author, acknowledge_conflicts(now, author));
}

Result<> LeaderlessNode::forget(const std::string &author, const std::string &member)
{
	const auto now = NW_TRY(status());
	return write_changes(cluster_.store(), author, forget_member(now, member));
}

void LeaderlessNode::add_routes(api::Routes &routes, api::Services &services)
{
	const auto send = [this](const api::Call &call, const std::vector<std::string> &ids,
				 api::PassedRequest passed) {
		return add_local_token(cluster_.identity(), call, passed).transform([&] {
			return fabric_.router().forward_to_all(ids, passed);
		});
	};
	services.peers.push_back(std::make_shared<LeaderlessPeers>([this] { return status(); }, send));
	using api::Method;
	const auto add = [&](Method method, std::string_view path, std::string_view summary,
			     std::function<api::Response(const api::Call &)> handle) {
		const bool reads = method == Method::get;
		routes.push_back({.method = method,
				  .path = path,
				  .access = reads ? api::Access::view : api::Access::admin,
				  .reads = api::Reads::no_body,
				  .documentation = {.tag = "Fabric",
						    .summary = summary,
						    .response = reads ? records_schema : "",
						    .success = reads ? 200 : 204},
				  .handle = std::move(handle)});
	};
	add(Method::get, "/api/v1/cluster/records", "Get the members and conflicts of a leaderless cluster",
	    [this](const api::Call &) {
		    const auto now = status();
		    return now ? api::Response{.body = now->json()} : api::error_response(now.error());
	    });
	add(Method::post, "/api/v1/cluster/merge",
	    "Join a separate node with the other members of its fabric",
	    [this](const api::Call &) { return no_content(merge()); });
	add(Method::post, "/api/v1/cluster/acknowledge",
	    "Acknowledge the policy conflicts of a leaderless cluster",
	    [this](const api::Call &call) { return no_content(acknowledge(call.subject.sub)); });
	add(Method::erase, "/api/v1/cluster/records/members/{name}",
	    "Stop counting a member of a leaderless cluster that is gone", [this](const api::Call &call) {
		    return no_content(forget(call.subject.sub, call.parameters.at(0)));
	    });
}

void LeaderlessNode::report_replication(api::Routes &routes) const
{
	for (api::Route &route : routes) {
		// The routes that a Raft cluster passes to its leader are those that write records.
		const bool writes =
			(route.placement == api::Placement::leader && !route.path.ends_with("-previews")) ||
			route.path.starts_with("/api/v1/cluster/");
		if (mode_ == Mode::off || route.method == api::Method::get || route.quick ||
		    route.documentation.response_type != "application/json")
			continue;
		route.handle = [this, writes, handle = std::move(route.handle)](const api::Call &call) {
			if (const auto allowed =
				    writes ? check_write(call,
							 fabric_.links()
								 .find(context_.config.gossip.records_fabric)
								 .value_or(nullptr))
					   : Result<>();
			    !allowed)
				return api::error_response(allowed.error());
			api::Response response = handle(call);
			const bool is_asked =
				!call.subject.sub.empty() && call.query_value("wait") == "required";
			if (response.status < 300 && (writes || is_asked))
				await_members(call, response);
			return response;
		};
	}
}

void LeaderlessNode::await_members(const api::Call &call, api::Response &response) const
{
	if (mode_ != Mode::joined) {
		const auto members = fabric_.links().find(status()->fabric).transform(&Link::members);
		response.headers.emplace_back("X-Neuwerk-Replicas",
					      text("1/", members && !members->empty() ? members->size() : 1));
		response.headers.emplace_back("X-Neuwerk-Pending-At",
					      "the other nodes: " + status()->separation);
		response.status = call.query_value("wait") == "required" ? 202 : response.status;
		return;
	}
	const bool is_required = call.query_value("wait") == "required";
	const std::uint64_t sequence = replication_->status().sequence;
	const auto is_everywhere = [&](const RecordsStatus &now) {
		return std::ranges::all_of(now.members, [&](const RecordsMember &member) {
			return member.obstacle(sequence).empty() || (!is_required && !member.peer);
		});
	};
	const RecordsStatus now =
		replication_->await(is_required ? required_wait : short_wait, is_everywhere);
	response.headers.emplace_back("X-Neuwerk-Replicas",
				      text(now.copy_count(sequence), '/', now.members.size()));
	std::size_t pending_count = 0;
	for (const RecordsMember &member : now.members)
		if (const std::string obstacle = member.obstacle(sequence);
		    !obstacle.empty() && pending_count++ < named_member_limit_count)
			response.headers.emplace_back("X-Neuwerk-Pending-At",
						      printable_ascii(text(member.label(), ": ", obstacle)));
	if (const auto link = fabric_.links().find(now.fabric); link && now.members.size() == 1)
		if (const Link::View view = (*link)->view(); view.is_alone || !view.fault.empty()) {
			response.headers.emplace_back("X-Neuwerk-Pending-At",
						      "its peers: none has answered yet");
			pending_count++;
		}
	// An error would hide the body, which may be the only copy of a new token.
	if (is_required && pending_count != 0)
		response.status = 202;
}

} // namespace neuwerk::daemon
