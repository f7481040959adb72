// Tests how observations and clones become known to a control plane.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

v1::Observations observations_of(const std::string &node_id, const std::string &findings)
{
	v1::Observations observations;
	observations.set_node_id(node_id);
	*observations.mutable_findings() = pack_items(findings);
	return observations;
}

} // namespace

TEST_CASE("observations pass two relays, only to a parent that asks, and again after its restart")
{
	World world;
	Machine &parent = world.add("cp");
	world.add("upper", {.parents = {"cp"}, .is_relay = true});
	world.add("lower", {.parents = {"upper"}, .is_relay = true, .knows_key = true});
	Machine &leaf = world.add("leaf", {.parents = {"lower"}, .knows_key = true});
	world.publish();
	const auto received = [&] {
		world.run(1min);
		const v1::Fleet fleet = parent.distributor->fleet(ObservedPart::findings);
		std::string all;
		for (const v1::Observations &each : fleet.observations())
			all += each.node_id() + unpack_items(each.findings()).value();
		return all;
	};
	leaf.subscriber->report_observations(observations_of("", "[1]"));
	CHECK(received() == "");
	world.welcome.set_finding_limit(50);
	world.update_control_planes();
	CHECK(received() == "leaf[1]");
	CHECK(leaf.status().finding_limit == 50);
	leaf.subscriber->report_observations(observations_of("", "[2]"));
	CHECK(received() == "leaf[2]");
	parent.restart();
	CHECK(received() == "leaf[2]");
	leaf.kill();
	world.run(1s);
	parent.distributor->forget_node("leaf");
	CHECK(received() == "");
}

TEST_CASE("a parent keeps findings within its budget, and names what it dropped")
{
	ObservationTable table;
	v1::Observations large = observations_of("", std::string(items_limit_bytes, ' '));
	for (int round = 0; round < 2; round++)
		for (std::size_t node = 0; node < observations_limit_bytes / items_limit_bytes + 3; node++) {
			large.set_node_id(text(node));
			table.put(large, {});
		}
	v1::Fleet fleet;
	table.copy_to(fleet, ObservedPart::findings, {});
	CHECK(std::ranges::count_if(fleet.observations(), [](const v1::Observations &each) {
		      return each.findings().json().empty() && !each.findings().gap().empty();
	      }) == 3);
	CHECK(pack_items(std::string(items_limit_bytes + 1, ' ')).gap().starts_with("its items exceed"));
}

TEST_CASE("a clone is reported at any parent, and a reboot after a power failure is no clone")
{
	for (const std::string second_parent : {"cp", "other", "relay"}) {
		CAPTURE(second_parent);
		World world;
		world.add("cp");
		world.add("other");
		world.add("relay", {.parents = {"cp"}, .is_relay = true});
		Machine &node = world.add("dp", {{"cp"}});
		world.publish();
		world.run(1min);
		const auto has_clone = [&] { return !world.listed("dp").clone().empty(); };
		Machine &clone =
			world.add("clone", {.parents = {second_parent}, .knows_key = true, .node_id = "dp"});
		CHECK(world.within(25s, has_clone));
		clone.kill();
		world.run(3min);
		node.unplug();
		node.kill();
		clone.start();
		CHECK_FALSE(world.within(2min, has_clone));
	}
}
