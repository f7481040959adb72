// Serves the list of active blocks.
#include "features/blocklist/blocklist.h"

#include "base/timestamps.h"
#include "controller/modes/fabric/fabric_node.h"
#include "features/blocklist/blocked_hosts.h"

#include <boost/json.hpp>

#include <set>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

// clang-format off
constexpr std::string_view blocks_schema = R"({"type": "array", "items": {"title": "Block", "type": "object", "properties": {
"network": {"type": "string"}, "since": {"type": "string"}, "until": {"type": "string"}, "by": {"type": "string"},
"reason": {"type": "string"}, "exempt": {"type": "array", "items": {"type": "string"}},
"also_covers": {"type": "array", "items": {"type": "string"}, "description": "other addresses of the blocked host, as this node sees them"}}}})";
// clang-format on

std::string blocks_json(const std::vector<Restriction> &blocks, const std::vector<Exemption> &all_exempt,
			const BlockedHosts &hosts)
{
	json::array list;
	for (const Restriction &block : blocks) {
		const Network network = parse_network(block.subject).value();
		std::set<std::string> exempt;
		for (const Exemption &exemption : all_exempt)
			if (covers(network, exemption.network) || covers(exemption.network, network))
				exempt.insert(format_network(exemption.network));
		json::array others;
		for (const Address &other : hosts.others_of(block))
			others.emplace_back(format_address(other));
		list.push_back({{"network", block.subject},
				{"since", format_time(block.since_ms)},
				{"until", format_time(block.until_ms)},
				{"by", block.by},
				{"reason", block.reason},
				{"exempt", json::value_from(exempt)},
				{"also_covers", std::move(others)}});
	}
	return json::serialize(list);
}

} // namespace

void Blocklist::add_support_files(std::vector<SupportFile> &files)
{
	files.push_back({"system/http/blocks.json",
			 [this] { return blocks_json(active_blocks(), exemptions(), *hosts_); }});
}

void Blocklist::add_routes(api::Routes &routes, api::Services &)
{
	const auto list = [this](const api::Call &) {
		const auto connected = fabric_.check_connected();
		return connected ? api::Response{.body = blocks_json(active_blocks(), exemptions(), *hosts_)}
				 : api::error_response(connected.error());
	};
	routes.push_back({.method = api::Method::get,
			  .path = "/api/v1/blocks",
			  .access = api::Access::user,
			  .reads = api::Reads::no_body,
			  .documentation = {.tag = "Fabric",
					    .summary = "List the active temporary blocks on this node",
					    .response = blocks_schema},
			  .handle = list});
}

} // namespace neuwerk::daemon
