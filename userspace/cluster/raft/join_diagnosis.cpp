// Asks other members why they cannot reach a joining node that receives no messages.
#include "cluster/raft/member_entry.h"

#include "base/text.h"
#include "cluster/raft/forwarding/forwarding.h"
#include "base/json_fields.h"

#include <boost/json.hpp>
#include <grpcpp/grpcpp.h>

#include <string_view>

namespace neuwerk::cluster {

namespace {

namespace json = boost::json;
using namespace std::chrono_literals;

constexpr ForwardingTimes patience{.connect = 1000ms, .head = 2000ms, .silence = 1000ms};
constexpr std::size_t asked_limit_count = 3;

// Returns the entry for `node_id` in a member's node list, or null.
const json::object *find_node(const json::value &info, std::string_view node_id)
{
	const auto *object = info.if_object();
	const auto *nodes = object ? object->if_contains("nodes") : nullptr;
	if (!nodes || !nodes->is_array())
		return nullptr;
	for (const json::value &node : nodes->get_array())
		if (node.is_object() &&
		    json_fields::text_member(node.get_object(), "uuid").value_or("") == node_id)
			return &node.get_object();
	return nullptr;
}

Result<ForwardedReply> ask(const TlsFiles &tls, const KnownMember &member)
{
	grpc::ChannelArguments arguments;
	arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
	arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
	const auto channel = grpc::CreateCustomChannel(
		member.endpoint, grpc::SslCredentials({tls.ca_pem, tls.key_pem, tls.certificate_pem}),
		arguments);
	return forward(channel,
		       {.method = "GET",
			.path = "/api/v1/cluster/info",
			.query = {},
			.headers = {},
			.body = {},
			.peer = {},
			.is_local = true,
			.from = {}},
		       patience);
}

} // namespace

std::string ask_why_unheard(const MemberOptions &options, Files &files)
{
	const auto members = remembered_members(options, files);
	const auto tls = load_tls(files, options.data_directory + "/tls");
	const auto node_id = load_or_create_node_id(files, options.node_id_path);
	if (!members || !tls || !*tls || !node_id)
		return {};
	std::string why;
	std::size_t asked_count = 0;
	for (const KnownMember &member : *members) {
		if (member.node_id == *node_id || asked_count++ == asked_limit_count)
			continue;
		const auto reply = ask(**tls, member);
		boost::system::error_code error;
		const json::value info = reply ? json::parse(reply->body, error) : json::value();
		const json::object *self = find_node(info, *node_id);
		if (!self)
			continue;
		const auto *connected = self->if_contains("connected");
		if (connected && connected->is_bool() && connected->get_bool())
			return {};
		if (const std::string fault = json_fields::text_member(*self, "last_error").value_or("");
		    !fault.empty())
			why = text("node ", member.node_id, " at ", member.endpoint,
				   " does not reach this one at ",
				   json_fields::text_member(*self, "endpoint").value_or(""), ": ", fault);
	}
	return why;
}

} // namespace neuwerk::cluster
