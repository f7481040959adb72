// Applies the filters of a request to the lists of data planes, which send them unfiltered.
#include "features/fleet_reports/data_plane_peers.h"

#include "api/handling/diagnostics_query.h"
#include "features/fleet_reports/fleet_totals.h"
#include "features/threats/finding_table.h"
#include "telemetry/findings/finding.h"

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

using ItemsByNode = std::vector<api::NodeReport>;

ItemsByNode matching_findings(ItemsByNode nodes, const api::FindingFilter &filter)
{
	const observe::FindingQuery query{
		filter.policy_ids, filter.types,   filter.source_groups, filter.since_s, filter.until_s,
		filter.limit,      filter.sources, filter.names,         filter.ports,   filter.destinations};
	for (api::NodeReport &node : nodes)
		for (json::value &item : std::exchange(node.items, json::array())) {
			const auto finding = observe::finding_of_json(json::serialize(item));
			if (!finding)
				node.error = "its report has a damaged finding";
			else if (observe::matches(*finding, query))
				node.items.emplace_back(std::move(item)).get_object()["node_ids"] =
					json::array{node.node_id};
		}
	return nodes;
}

// A data plane knows neither the threshold nor the silences, so they apply here.
ItemsByNode matching_threats(ItemsByNode nodes, const api::ThreatQuery &query)
{
	for (api::NodeReport &node : nodes) {
		node.items = threats::select(std::exchange(node.items, json::array()), query);
		for (json::value &item : node.items)
			item.get_object()["sample_node_ids"] = json::array{node.node_id};
	}
	return nodes;
}

} // namespace

Result<ItemsByNode> DataPlanePeers::collect(const api::Call &call, const api::Report &report)
{
	using Kind = api::Report::Kind;
	using Part = distribution::ObservedPart;
	if (plane_.public_key().empty()) // No member serves data planes.
		return {};
	const auto lists = [this](Part part) { return FleetTotals(plane_.gather(part)).reports(part); };
	switch (report.kind) {
	case Kind::findings:
		return api::finding_filter(call).transform([&](const api::FindingFilter &filter) {
			return matching_findings(lists(Part::findings), filter);
		});
	case Kind::threats:
		return api::threat_query(store_, call).transform([&](const api::ThreatQuery &query) {
			return matching_threats(lists(Part::threats), query);
		});
	case Kind::group_hits:
		return lists(Part::group_hits);
	case Kind::rule_hits:
		return lists(Part::rule_hits);
	case Kind::traffic:
		return ItemsByNode{{"(data planes)", api::NodeReport::State::no_node,
				    "each data plane keeps its own traffic history and DNS queries"}};
	case Kind::history:
		return FleetTotals(plane_.gather(Part::answer, report.path + '?' + report.query))
			.reports(Part::answer);
	case Kind::changes:
	case Kind::raft_labels:
		break;
	}
	return {};
}

void DataPlanePeers::add_totals(api::Totals totals, json::object &body)
{
	if (plane_.public_key().empty())
		return;
	const FleetTotals fleet(plane_.gather(distribution::ObservedPart::counters));
	if (totals == api::Totals::counters)
		fleet.add_counters(body);
	else
		fleet.add_stats(body);
}

} // namespace neuwerk::daemon
