// Sums the observations of data planes, and renders them as JSON.
#include "features/fleet_reports/fleet_totals.h"

#include "api/members/peer_queries.h"
#include "policy/model/verdicts.h"

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

json::array &array_in(json::object &body, std::string_view key)
{
	json::value &value = body[key];
	return value.is_array() ? value.get_array() : value.emplace_array();
}

v1::PackedItems packed_list(const v1::Observations &node, distribution::ObservedPart part)
{
	using Part = distribution::ObservedPart;
	switch (part) {
	case Part::findings:
		return node.findings();
	case Part::group_hits:
		return node.group_hits();
	case Part::threats:
		return node.threats();
	case Part::answer:
		return node.answer();
	case Part::rule_hits:
		return node.rule_hits();
	case Part::counters:
		break;
	}
	return {};
}

} // namespace

FleetTotals::FleetTotals(GatheredFleet all) : all_(std::move(all))
{
	std::map<std::string_view, const v1::Observations *> newest; // A node may have changed its parent.
	for (const v1::Observations &each : all_.fleet.observations())
		if (auto &kept = newest[each.node_id()]; !kept || each.age_ms() < kept->age_ms())
			kept = &each;
	if (!all_.gap.empty())
		nodes_.push_back({"(control plane)", api::NodeReport::State::no_node, all_.gap});
	for (const v1::FleetNode &node : all_.fleet.nodes()) {
		if (node.is_revoked() || !node.node().has_data_ports())
			continue;
		api::NodeReport report{node.node().node_id(), api::NodeReport::State::failed};
		const v1::Observations *observations = newest[node.node().node_id()];
		if (observations)
			latest_[report.node_id] = observations;
		if (distribution::is_stale(node)) {
			report.error = text("the data plane is not connected",
					    observations ? "; its last report is included" : "");
		} else if (!observations) {
			report.error =
				"the data plane has sent no report yet, or it or its parent needs an upgrade";
		} else {
			report.state = api::NodeReport::State::responded;
			active_flows_ += node.report().active_connections();
		}
		nodes_.push_back(std::move(report));
	}
	std::ranges::sort(nodes_, {}, &api::NodeReport::node_id);
}

std::vector<api::NodeReport> FleetTotals::reports(distribution::ObservedPart part) const
{
	std::vector<api::NodeReport> nodes = nodes_;
	for (api::NodeReport &node : nodes) {
		const auto latest = latest_.find(node.node_id);
		if (latest == latest_.end())
			continue;
		const v1::PackedItems items = packed_list(*latest->second, part);
		if (node.error.empty())
			node.error = items.gap();
		json::error_code error;
		json::value parsed = json::parse(distribution::unpack_items(items).value_or(""), error);
		if (parsed.is_array())
			node.items = std::move(parsed.get_array());
		else
			node.error = "its report is damaged";
	}
	return nodes;
}

dataplane::VerdictCounts FleetTotals::verdicts() const
{
	dataplane::VerdictCounts sums{};
	for (const auto &[id, node] : latest_)
		for (const auto &verdict : node->verdicts())
			if (verdict.number() < sums.size()) {
				sums[verdict.number()].packets += verdict.packets();
				sums[verdict.number()].bytes += verdict.bytes();
			}
	return sums;
}

void FleetTotals::add_counters(json::object &body) const
{
	const dataplane::VerdictCounts sums = verdicts();
	for (std::size_t i = 0; i < sums.size(); i++) {
		const auto verdict = static_cast<nw_verdict>(i);
		array_in(body, "counters")
			.push_back({{"stage", "data_planes"},
				    {"verdict", model::verdict_name(verdict)},
				    {"fate", model::verdict_fate(verdict)},
				    {"why", model::verdict_why(verdict)},
				    {"packets", sums[i].packets},
				    {"bytes", sums[i].bytes}});
	}
	add_coverage(body);
}

void FleetTotals::add_stats(json::object &body) const
{
	const dataplane::VerdictCounts sums = verdicts();
	std::map<std::string_view, nw_verdict_count> fates;
	for (std::size_t i = 0; i < sums.size(); i++) {
		nw_verdict_count &fate = fates[model::verdict_fate(static_cast<nw_verdict>(i))];
		fate.packets += sums[i].packets;
		fate.bytes += sums[i].bytes;
	}
	std::uint64_t allowed_queries = 0, denied_queries = 0;
	for (const auto &[id, node] : latest_) {
		allowed_queries += node->allowed_queries();
		denied_queries += node->denied_queries();
	}
	json::object totals{
		{"active_flows", active_flows_},
		{"packets", {{"allow", fates["forward"].packets}, {"deny", fates["drop"].packets}}},
		{"bytes", {{"allow", fates["forward"].bytes}, {"deny", fates["drop"].bytes}}},
		{"dns", {{"queries_allow", allowed_queries}, {"queries_deny", denied_queries}}}};
	add_coverage(totals);
	body["data_planes"] = std::move(totals);
}

void FleetTotals::add_coverage(json::object &body) const
{
	for (const auto &[key, value] : api::coverage_of(nodes_))
		body[key] = value;
}

} // namespace neuwerk::daemon
