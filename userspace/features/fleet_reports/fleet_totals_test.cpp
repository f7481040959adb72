// Tests that a data plane whose list is damaged makes a response partial.
#include "features/fleet_reports/fleet_totals.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

TEST_CASE("a data plane with a damaged report is not taken for one without rule hits")
{
	GatheredFleet all;
	distribution::ObservationTable table;
	for (const std::string id : {"current", "damaged"}) {
		v1::FleetNode &node = *all.fleet.add_nodes();
		node.mutable_node()->set_node_id(id);
		node.mutable_node()->set_has_data_ports(true);
		v1::Observations observations;
		observations.set_node_id(id);
		*observations.mutable_rule_hits() =
			distribution::pack_items(id == "current" ? "[[1,2,3]]" : "[[1");
		table.put(observations, {});
	}
	table.copy_to(all.fleet, distribution::ObservedPart::rule_hits, {});
	const auto nodes = FleetTotals(all).reports(distribution::ObservedPart::rule_hits);
	CHECK(nodes.at(0).error == "");
	CHECK(nodes.at(0).items.size() == 1);
	CHECK(nodes.at(1).error == "its report is damaged");
}
