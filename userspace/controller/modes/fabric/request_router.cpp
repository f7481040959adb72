// Converts API requests and responses to and from direct messages.
#include "controller/modes/fabric/request_router.h"

#include "base/printable.h"
#include "base/spelling.h"
#include "base/text.h"
#include "cluster/fabric/keys.h"

namespace neuwerk::daemon {

namespace {

// A member that has just died must not delay a report beyond the timeout of its client.
constexpr Duration report_timeout = std::chrono::seconds(5);
constexpr std::size_t routing_limit_count = 16; // Each occupies a worker of the API.
constexpr std::size_t request_thread_count = 8;
constexpr std::string_view routed_peer_prefix = "member ";
constexpr std::array<std::string_view, 10> relayed_headers{
	"allow",           "cache-control",     "content-disposition", "etag",
	"retry-after",     "set-cookie",        "www-authenticate",    "x-cluster-leader",
	"x-cluster-stale", "x-neuwerk-repeated"};
constexpr std::size_t routed_body_limit_bytes = fabric::direct_limit_bytes - (64 << 10);

template <typename Message>
void copy_headers(const api::Headers &from, Message &to)
{
	for (const auto &[name, value] : from) {
		v1::gossip::Header &header = *to.add_headers();
		header.set_name(name);
		header.set_value(value);
	}
}

// Drops the headers that are not valid in HTTP.
template <typename Message>
api::Headers headers_of(const Message &from)
{
	api::Headers headers;
	for (const v1::gossip::Header &header : from.headers())
		if (is_plain_name(header.name()) && printable(header.value()) == header.value())
			headers.emplace_back(header.name(), header.value());
	return headers;
}

Result<std::optional<fabric::NodeId>> member_named(const Link &link, std::string_view name)
{
	const std::vector<fabric::Member> members = link.members();
	std::vector<fabric::NodeId> found;
	for (const fabric::Member &member : members)
		if (is_up(member) &&
		    (member.name == name || fabric::name_of_node(member.node) == name ||
		     about_of(member).node_id() == name) &&
		    link.trust().trusts(member))
			found.push_back(member.node);
	if (found.size() != 1)
		return fail(found.empty() ? ErrorKind::not_found : ErrorKind::conflict,
			    text("X-Neuwerk-Node: ", found.size(), " members of fabric ", link.config().name,
				 " that are up and trusted are called '", printable(name),
				 "': see `neuwerkctl fabric members`"));
	return found.front() == members.front().node ? std::nullopt : std::optional(found.front());
}

api::Response routed_response(fabric::NodeId node, const std::optional<DirectMessages::Response> &answer)
{
	if (!answer)
		return api::error_response(504, text("member ", fabric::name_of_node(node),
						     " has not answered: the request may have taken effect"));
	if (answer->content_type().empty() || answer->status() < 200 || answer->status() > 599)
		return api::error_response(answer->status() == 413 ? 413 : 502, printable(answer->body()));
	return {answer->status(), answer->body(), printable(answer->content_type()), headers_of(*answer)};
}

std::string own_id_in(const Link *link)
{
	const auto id = [](fabric::Fabric &own) -> Result<std::string> {
		return fabric::name_of_node(own.status().node);
	};
	return link ? link->call(id).value_or("") : "";
}

} // namespace

RequestRouter::RequestRouter(std::string fabric, const Links &links, DirectMessages &messages,
			     bool is_enabled)
    : fabric_(std::move(fabric)), is_enabled_(is_enabled), links_(links), messages_(messages)
{
	const auto handler = [this](Link &link, fabric::NodeId from, const DirectMessages::Message &message) {
		return handle(link, from, message.request());
	};
	messages.add_handler(DirectMessages::Message::kRequest, handler,
			     fabric_.empty() && !is_enabled ? 0 : request_thread_count);
}

const Link *RequestRouter::key_trusted_link() const
{
	const Link *found = nullptr;
	for (const auto &link : links_.all())
		if (link->trust().accepts_key_holders() && (!found || link->config().name == locator_.fabric))
			found = link.get();
	return is_enabled_ ? found : nullptr;
}

std::vector<fabric::NodeId> RequestRouter::key_trusted_peers() const
{
	const Link *link = key_trusted_link();
	const auto members = link ? link->members() : std::vector<fabric::Member>();
	std::vector<fabric::NodeId> peers;
	for (const fabric::Member &member : members)
		if (&member != &members.front() && is_up(member) && link->trust().shares_key_trust(member))
			peers.push_back(member.node);
	return peers;
}

std::vector<std::string> RequestRouter::peer_ids() const
{
	std::vector<std::string> ids;
	std::ranges::transform(key_trusted_peers(), std::back_inserter(ids), fabric::name_of_node);
	return ids;
}

std::optional<api::Response> RequestRouter::forward(std::string_view id, const std::string &method,
						    const api::Request &request)
{
	const Link *link = key_trusted_link();
	if (link && !request.peer.starts_with(routed_peer_prefix))
		for (const fabric::NodeId node : key_trusted_peers())
			if (fabric::name_of_node(node) == id)
				return std::move(send(*link, {node}, {method, request}).front());
	return std::nullopt;
}

std::map<std::string, api::Response> RequestRouter::forward_to_all(const std::vector<std::string> &ids,
								   const api::PassedRequest &passed)
{
	const Link *link = key_trusted_link();
	std::vector<fabric::NodeId> nodes = key_trusted_peers();
	std::erase_if(nodes, [&](fabric::NodeId node) {
		return std::ranges::count(ids, fabric::name_of_node(node)) == 0;
	});
	if (!link || nodes.empty())
		return {};
	std::vector<api::Response> responses = send(*link, nodes, passed, report_timeout);
	std::map<std::string, api::Response> by_id;
	for (std::size_t i = 0; i < nodes.size(); i++)
		by_id.emplace(fabric::name_of_node(nodes[i]), std::move(responses[i]));
	return by_id;
}

auto RequestRouter::destination_named(std::string_view name) const -> Result<std::optional<Destination>>
{
	Error error{ErrorKind::invalid_argument,
		    "X-Neuwerk-Node: this node routes over no fabric: see api.routing"};
	const Link *routing = links_.find(fabric_).value_or(nullptr);
	for (const Link *link : {routing, key_trusted_link()}) {
		if (!link || error.kind == ErrorKind::conflict)
			continue;
		const auto node = member_named(*link, name);
		if (node)
			return *node ? std::optional(Destination{link, **node}) : std::nullopt;
		error = node.error();
	}
	return std::unexpected(std::move(error));
}

auto RequestRouter::destination_of(const api::Request &request) const -> Result<std::optional<Destination>>
{
	if (const auto name = request.header(node_header))
		return destination_named(*name);
	const auto link = links_.find(fabric_);
	const auto owner = link ? locator_.owner_of_missing(request) : std::nullopt;
	const auto has_owner = [&](Link *in) {
		return std::ranges::any_of(in->members(), [&](const fabric::Member &member) {
			return member.node == owner && is_up(member);
		});
	};
	if (!owner || links_.find(locator_.fabric).transform(has_owner).value_or(false) || !has_owner(*link))
		return std::nullopt;
	return (*link)->members().at(0).node == owner ? std::nullopt
						      : std::optional(Destination{*link, *owner});
}

api::StateLocation RequestRouter::locate(const api::Request &request) const
{
	if (const auto destination = destination_of(request); !destination || *destination)
		return api::StateLocation::elsewhere;
	return links_.is_catching_up() || locator_.may_wait() || locator_.owner_of_missing(request)
		       ? api::StateLocation::soon_here
		       : api::StateLocation::here;
}

api::Response RequestRouter::route(const api::PassedRequest &passed)
{
	if (passed.request.header(node_header))
		if (const auto caller = identity::presented_token(
			    {passed.request.header("authorization"), passed.request.header("cookie")});
		    !caller)
			return api::error_response(caller.error());
	const auto destination = destination_of(passed.request);
	if (!destination)
		return api::error_response(destination.error());
	if (!*destination)
		return api::error_response(503, "the node that has the session has just left: try again");
	api::Response response =
		std::move(send(*(*destination)->link, {(*destination)->node}, passed).front());
	// An untrusted member can own a session, but must not serve a page under this node's name.
	std::erase_if(response.headers, [](const auto &header) {
		return std::ranges::count(relayed_headers, lower(header.first)) == 0;
	});
	response.headers.insert(response.headers.end(),
				{{std::string(node_header), fabric::name_of_node((*destination)->node)},
				 {"content-security-policy", "sandbox"}});
	return response;
}

std::vector<api::Response> RequestRouter::send(const Link &link, const std::vector<fabric::NodeId> &nodes,
					       const api::PassedRequest &passed, Duration timeout)
{
	v1::gossip::Direct message;
	v1::gossip::Request &request = *message.mutable_request();
	request.set_method(passed.method);
	request.set_path(passed.request.path);
	request.set_query(passed.request.query);
	request.set_body(passed.request.body);
	copy_headers(passed.request.headers, request);
	std::vector<api::Response> responses;
	if (routing_count_++ < routing_limit_count)
		std::ranges::transform(nodes, messages_.request(link, nodes, std::move(message), timeout),
				       std::back_inserter(responses), routed_response);
	else
		responses.assign(
			nodes.size(),
			api::error_response(503, text("too many requests wait for other members: at most ",
						      routing_limit_count, " at a time")));
	routing_count_--;
	return responses;
}

api::Headers RequestRouter::own_header() const
{
	const auto routing = links_.find(fabric_);
	const std::string id = own_id_in(routing ? *routing : key_trusted_link());
	return id.empty() ? api::Headers() : api::Headers{{std::string(node_header), id}};
}

DirectMessages::Response RequestRouter::handle(const Link &link, fabric::NodeId from,
					       const v1::gossip::Request &request)
{
	api::Server *server = server_;
	if (!server ||
	    (link.config().name != fabric_ && !(is_enabled_ && link.trust().accepts_key_holders())))
		return DirectMessages::response_of(
			fail(ErrorKind::unavailable,
			     "that node is starting, or takes no request over this fabric"));
	const api::Response response = server->answer_routed(
		{request.method(),
		 {api::Method::get, request.path(), request.query(), headers_of(request), request.body(),
		  text(routed_peer_prefix, fabric::name_of_node(from))}});
	if (response.stream || response.tunnel || response.body.size() > routed_body_limit_bytes)
		return DirectMessages::response_of(
			fail(ErrorKind::unavailable,
			     "a stream or an answer of that size is not routed: ask that node itself"));
	DirectMessages::Response answer;
	answer.set_status(response.status);
	answer.set_content_type(response.content_type);
	answer.set_body(response.body);
	copy_headers(response.headers, answer);
	return answer;
}

} // namespace neuwerk::daemon
