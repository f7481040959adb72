// Tests the released format of a batch, and the refusal of records that this release cannot use.
#include "dataplane/sharing/sharing.h"
#include "dataplane/sim/test_site.h"

#include <fstream>

namespace neuwerk::dataplane::test {

TEST_CASE("a batch of format 1 installs its flow, unless a field is unknown or invalid")
{
	std::string bytes;
	std::ifstream file(NW_FLOW_BATCH);
	for (int each = 0; file >> std::hex >> each;)
		bytes += static_cast<char>(each);
	v1::FlowBatch batch;
	REQUIRE(batch.ParseFromString(bytes));
	v1::SharedFlow &flow = *batch.mutable_flows(0);
	// clang-format off
	SUBCASE("as released") {}
	SUBCASE("a later format") { batch.set_format(2); }
	SUBCASE("a later check") { flow.set_check(static_cast<v1::SharedFlow::Check>(v1::SharedFlow::Check_ARRAYSIZE)); }
	SUBCASE("a later role") { flow.set_zone(1 << 16); }
	SUBCASE("a short address") { flow.set_remote("1234"); }
	SUBCASE("a foreign external address") { flow.set_external(flow.remote()); }
	SUBCASE("a port out of range") { flow.set_external_port(50000 + 65536); }
	// clang-format on
	const bool is_unchanged = batch.SerializeAsString() == bytes;
	Site site;
	site.apply(site_policy());
	FlowSharing sharing(site.sim.tracker(), site.sim.inspector(), 1, site.sim.now_ns());
	(void)sharing.apply(batch, site.sim.now_ns());
	CHECK(site.sim.active_flows() == (is_unchanged ? 1 : 0));
	const Delivery reply = site.send({server, external, 443, 50000, NW_PROTOCOL_TCP, NW_SEEN_ACK});
	CHECK((reply.is_forwarded && reply.frame.destination_port == 5000) == is_unchanged);
}

} // namespace neuwerk::dataplane::test
