// Renders the status of the fabrics as JSON and as metrics.
#include "fabric/node/fabric_status.h"

#include "base/printable.h"
#include "component/metrics_page.h"
#include "fabric/keys.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 3> state_names{"alive", "suspect", "dead"};

std::vector<std::pair<const char *, std::uint64_t>> refusals_of(const fabric::Counters &counters)
{
	return {{"malformed", counters.malformed},
		{"foreign", counters.foreign},
		{"unknown_sender", counters.unknown_sender},
		{"unauthentic", counters.unauthentic},
		{"replayed", counters.replayed},
		{"record", counters.refused_records},
		{"entry", counters.refused_entries},
		{"ahead_of_clock", counters.ahead_of_clock}};
}

json::object member_json(const Link &link, const fabric::Member &member, bool is_self)
{
	const auto about = about_of(member);
	const json::value silence =
		member.silence ? json::value(*member.silence / std::chrono::milliseconds(1)) : json::value();
	return {{"id", fabric::name_of_node(member.node)},
		{"name", printable(member.name)},
		{"uuid", printable(about.node_id())},
		{"is_self", is_self},
		{"state", state_names.at(static_cast<std::size_t>(member.state))},
		{"zone", printable(member.zone)},
		{"version", printable(member.release)},
		{"endpoint", format_endpoint(member.endpoint)},
		{"heard_ms_ago", silence},
		{"signer", crypto::to_base64(about.signer())},
		{"trusted", !member.public_key.empty() && link.trust().trusts(member)}};
}

json::array keys_json(const std::vector<fabric::Member> &members)
{
	std::map<fabric::KeyId, std::pair<int, int>> counts;
	for (const fabric::Member &member : members)
		for (const fabric::KeyId id : is_up(member) ? member.key_ids : std::vector<fabric::KeyId>()) {
			counts[id].first++;
			counts[id].second += id == member.key_ids.front() ? 1 : 0;
		}
	json::array keys;
	for (const auto &[id, count] : counts)
		keys.push_back({{"id", fabric::name_of_key(id)},
				{"members", count.first},
				{"primary_of", count.second}});
	return keys;
}

json::array transports_of(const FabricConfig &config)
{
	json::array transports;
	if (config.bind && !config.is_tcp_only)
		transports.emplace_back("udp");
	if (config.bind)
		transports.emplace_back("tcp");
	if (config.websocket)
		transports.emplace_back("wss");
	return transports;
}

} // namespace

json::array fabrics_json(const FabricStatus &status)
{
	json::array fabrics;
	for (const auto &[link, view] : status.fabrics) {
		const FabricConfig &config = link.config();
		json::array members;
		for (const fabric::Member &member : view.members)
			members.push_back(member_json(link, member, members.empty()));
		json::object refused;
		for (const auto &[reason, count] : refusals_of(view.status.counters))
			refused[reason] = count;
		fabrics.push_back({{"name", config.name},
				   {"state", !view.fault.empty()        ? "out"
					     : view.status.is_caught_up ? "joined"
									: "catching up"},
				   {"transports", transports_of(config)},
				   {"compression", config.compresses},
				   {"members_up", std::ranges::count_if(view.members, is_up)},
				   {"keys", keys_json(view.members)},
				   {"refused", std::move(refused)},
				   {"members", std::move(members)}});
	}
	return fabrics;
}

std::string status_json(const FabricStatus &status)
{
	return json::serialize(json::object{{"signer", crypto::to_base64(status.signer)},
					    {"fabrics", fabrics_json(status)},
					    {"warnings", json::value_from(status.warnings)}});
}

void add_fabric_metrics(MetricsPage &page, const FabricStatus &status)
{
	page.family("fabric_members", MetricType::gauge,
		    "Members of a fabric as this node sees them, itself included");
	for (const auto &[link, view] : status.fabrics)
		for (std::size_t state = 0; state < state_names.size(); state++)
			page.add(static_cast<double>(std::ranges::count(
					 view.members, static_cast<fabric::MemberState>(state),
					 &fabric::Member::state)),
				 {{"fabric", link.config().name},
				  {"state", std::string(state_names.at(state))}});
	page.family("fabric_refused_total", MetricType::counter,
		    "Frames, records and entries that were refused");
	for (const auto &[link, view] : status.fabrics)
		for (const auto &[reason, count] : refusals_of(view.status.counters))
			page.add(static_cast<double>(count),
				 {{"fabric", link.config().name}, {"reason", reason}});
}

} // namespace neuwerk::daemon
