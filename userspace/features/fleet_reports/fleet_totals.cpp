// Sums the observations of data planes, and renders them as JSON.
#include "features/fleet_reports/fleet_totals.h"

#include "api/members/fan_out.h"
#include "base/json_fields.h"
#include "policy/model/verdicts.h"
#include "telemetry/findings/finding.h"
#include "features/threats/finding_table.h"

namespace neuwerk::daemon {

namespace json = boost::json;

namespace {

json::array &array_in(json::object &body, std::string_view key)
{
	json::value &value = body[key];
	return value.is_array() ? value.get_array() : value.emplace_array();
}

} // namespace

FleetTotals::FleetTotals(GatheredFleet all) : all_(std::move(all))
{
	std::map<std::string_view, const v1::Observations *> newest; // A node may have changed its parent.
	for (const v1::Observations &each : all_.fleet.observations())
		if (auto &kept = newest[each.node_id()]; !kept || each.age_ms() < kept->age_ms())
			kept = &each;
	if (!all_.gap.empty())
		errors_["(control plane)"] = all_.gap;
	for (const v1::FleetNode &node : all_.fleet.nodes()) {
		if (node.is_revoked() || !node.node().has_data_ports())
			continue;
		const std::string &id = node.node().node_id();
		const v1::Observations *observations = newest[id];
		queried_count_++;
		if (observations)
			latest_.push_back(observations);
		if (distribution::is_stale(node)) {
			errors_[id] = text("the data plane is not connected",
					   observations ? "; its last report is included" : "");
		} else if (!observations) {
			errors_[id] =
				"the data plane has sent no report yet, or it or its parent needs an upgrade";
		} else {
			responded_count_++;
			active_flows_ += node.report().active_connections();
		}
	}
}

json::array FleetTotals::items_of(const std::string &node_id, const v1::PackedItems &items)
{
	if (!items.gap().empty())
		errors_.try_emplace(node_id, items.gap());
	json::error_code error;
	json::value parsed = json::parse(distribution::unpack_items(items).value_or(""), error);
	if (parsed.is_array())
		return std::move(parsed.get_array());
	errors_[node_id] = "its report is damaged";
	return {};
}

std::vector<observe::Finding> FleetTotals::findings(const api::FindingFilter &filter)
{
	const observe::FindingQuery query{filter.policy_ids, filter.types,   filter.source_groups,
					  filter.since_s,    filter.until_s, filter.limit,
					  filter.sources,    filter.names,   filter.ports};
	std::vector<observe::Finding> found;
	for (const v1::Observations *node : latest_)
		for (const json::value &item : items_of(node->node_id(), node->findings())) {
			auto finding = observe::finding_of_json(json::serialize(item));
			if (!finding)
				errors_[node->node_id()] = "its report has a damaged finding";
			else if (observe::matches(*finding, query))
				found.emplace_back(std::move(*finding)).node_ids = {node->node_id()};
		}
	return found;
}

void FleetTotals::add_findings(json::object &body, const api::FindingFilter &filter)
{
	const auto merge = api::merge_findings(filter.limit);
	// Neither call can fail, because this process has rendered the items.
	(void)merge->add(array_in(body, "items"));
	for (const observe::Finding &finding : findings(filter))
		(void)merge->add(json::array(1, json::parse(observe::to_json(finding))));
	body["items"] = json::parse(merge->items());
	add_coverage(body);
}

// A data plane knows neither the threshold nor the silences, so they apply here.
void FleetTotals::add_threats(json::object &body, const api::ThreatQuery &query)
{
	const auto merge = api::merge_threats(query.limit);
	(void)merge->add(array_in(body, "items"));
	for (const v1::Observations *node : latest_) {
		json::array items = threats::select(items_of(node->node_id(), node->threats()), query);
		for (json::value &item : items)
			item.get_object()["sample_node_ids"] = json::array{node->node_id()};
		if (const auto added = items.empty() ? Result<>() : merge->add(items); !added)
			errors_[node->node_id()] = added.error().what;
	}
	body["items"] = json::parse(merge->items());
	add_coverage(body);
}

void FleetTotals::add_group_hits(json::object &body)
{
	const auto merge = api::merge_telemetry();
	(void)merge->add(array_in(body, "items"));
	for (const v1::Observations *node : latest_)
		if (const auto added = merge->add(items_of(node->node_id(), node->group_hits())); !added)
			errors_[node->node_id()] = added.error().what;
	body["items"] = json::parse(merge->items());
	add_coverage(body);
}

dataplane::VerdictCounts FleetTotals::verdicts() const
{
	dataplane::VerdictCounts sums{};
	for (const v1::Observations *node : latest_)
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
	for (const v1::Observations *node : latest_) {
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
	json::array &errors = array_in(body, "node_errors");
	for (const auto &[id, error] : errors_)
		if (errors.size() < error_limit_count)
			errors.push_back({{"node_id", id}, {"error", error}});
	const bool is_partial = !errors.empty();
	body["partial"] = is_partial;
	for (const auto &[key, count] :
	     {std::pair("nodes_queried", queried_count_), {"nodes_responded", responded_count_}})
		body[key] = json_fields::integer_member(body, key).value_or(0) + count;
}

} // namespace neuwerk::daemon
