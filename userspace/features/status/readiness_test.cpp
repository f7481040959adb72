// Tests the readiness checks, their order and their messages.
#include "features/status/readiness.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

HealthInputs all_well()
{
	return {.poller_error = {},
		.missing = {},
		.policy_ready = true,
		.generation = 7,
		.draining = false,
		.detached = {},
		.flow_lines_used = 10,
		.flow_lines = 1000};
}

} // namespace

TEST_CASE("a large flow table that has not doubled yet still has headroom")
{
	HealthInputs inputs = all_well();
	inputs.flow_lines = 8'388'608;
	inputs.flow_lines_used = 5'600'000;
	CHECK(checks_of(inputs).back().ok);
	inputs.flow_lines_used = 5'900'000;
	CHECK_FALSE(checks_of(inputs).back().ok);
}

TEST_CASE("a node is ready when every gating check is ok, in the fixed order")
{
	const auto checks = checks_of(all_well());
	CHECK(is_ready(checks));
	std::string order;
	for (const Check &check : checks)
		order += check.name + ' ';
	CHECK(order == "dataplane_running dataplane_config policy_ready dns_allowlist service_plane draining "
		       "cluster policy_replication storage start xdp_attached next_hop flow_table_headroom ");
}

TEST_CASE("each gating check alone makes a node not ready, and the others are informational")
{
	const struct {
		const char *name;
		void (*spoil)(HealthInputs &);
		bool gating;
	} rows[] = {
		{"dataplane_running", [](HealthInputs &now) { now.poller_error = "no poller answers"; },
		 true},
		{"dataplane_config", [](HealthInputs &now) { now.missing = "interface in0 is down"; }, true},
		{"policy_ready", [](HealthInputs &now) { now.policy_ready = false; }, true},
		{"draining", [](HealthInputs &now) { now.draining = true; }, true},
		{"policy_ready", [](HealthInputs &now) { now.is_unwritten = true; }, true},
		{"xdp_attached", [](HealthInputs &now) { now.detached = {"in0"}; }, true},
		{"next_hop", [](HealthInputs &now) { now.egress_status.fault = "no default route on out0"; },
		 true},
		{"xdp_attached",
		 [](HealthInputs &now) { now.port_fault = "interface in0: cannot attach XDP"; }, true},
		{"start", [](HealthInputs &now) { now.storage.pending_tasks = "port 8443 is taken"; }, true},
		{"flow_table_headroom", [](HealthInputs &now) { now.flow_lines_used = 900; }, false},
	};
	for (const auto &row : rows) {
		CAPTURE(row.name);
		HealthInputs now = all_well();
		row.spoil(now);
		const auto checks = checks_of(now);
		CHECK(is_ready(checks) == !row.gating);
		for (const Check &check : checks)
			CHECK(check.ok == (check.name != row.name));
	}
}

TEST_CASE("readiness is valid JSON for any detail, and omits the details of passing checks")
{
	CHECK(to_json({{"a", true, "x"}, {"b", false, "a \"quote\""}, {"c", true, "10 of 20", false}}) ==
	      R"({"ready":false,"checks":[{"name":"a","ok":true,"detail":null},)"
	      R"({"name":"b","ok":false,"detail":"a \"quote\""},)"
	      R"({"name":"c","ok":true,"detail":"10 of 20"}]})");
}

TEST_CASE("a failing check starts with its fixed message and names the cause")
{
	HealthInputs now = all_well();
	now.poller_error = "no poller answers on run/dataplane.sock";
	now.draining = true;
	const auto checks = checks_of(now);
	CHECK(checks[0].detail == "dataplane engine not running: no poller answers on run/dataplane.sock");
	CHECK(checks[5].detail == "instance is draining");
}

TEST_CASE("without a written policy, the check names the active default and the remedy")
{
	HealthInputs now = all_well();
	const auto detail = [&] { return checks_of(now)[2].detail; };
	now.is_unwritten = true;
	CHECK(detail() ==
	      "policy store not initialized: everything is dropped until a first policy is written: "
	      "neuwerkctl policy apply FILE");
	now.replication = {.have = 0, .want = 1, .reason = "flip: broken"};
	CHECK(detail() == "policy store not initialized: revision 1 is not active yet: flip: broken");
	now.is_unwritten = false;
	now.policy_ready = false;
	CHECK(detail() ==
	      "policy store not initialized: the previous policy stays active until the records are read");
	now.generation = 0;
	CHECK(detail() == "policy store not initialized: everything is dropped");
}

TEST_CASE("a port without the XDP program is named, with the remedy")
{
	HealthInputs now = all_well();
	now.detached = {"in0", "out0"};
	CHECK(checks_of(now)[10].detail == "no XDP program on in0, out0: no traffic is forwarded there, and "
					   "the host's services are not filtered, reattaching shortly");
	now.port_fault = "interface in0: MTU 9000 is above 1900";
	CHECK(checks_of(now)[10].detail == "no XDP program on in0, out0: no traffic is forwarded there, and "
					   "the host's services are not filtered: "
					   "interface in0: MTU 9000 is above 1900");
	now.detached.clear();
	CHECK(checks_of(now)[10].detail == "interface in0: MTU 9000 is above 1900");
}

TEST_CASE("packets do not depend on the cluster, so its checks are not among the dataplane's")
{
	std::string names;
	for (const Check &check : dataplane_checks(checks_of(all_well())))
		names += check.name + ' ';
	CHECK(names == "dataplane_running dataplane_config policy_ready dns_allowlist service_plane draining "
		       "xdp_attached next_hop ");
}

TEST_CASE("a member's checks name its leader, its missing policy and its certificate's expiry")
{
	HealthInputs now = all_well();
	now.cluster = ClusterHealth{.cluster = "follows n1 in term 3", .certificates = "valid"};
	now.replication = {.have = 41, .want = 41};
	CHECK(is_ready(checks_of(now)));
	CHECK(checks_of(now)[10].name == "certificates");
	CHECK(checks_of(now)[11].name == "clock");
	now.replication = {.have = 41, .want = 42, .reason = "flip: broken"};
	CHECK(checks_of(now)[7].detail == "policy replication not caught up: have 41, want 42: flip: broken");
	CHECK_FALSE(is_ready(checks_of(now)));
	now.replication = {.have = 41, .want = 41};
	now.cluster->late_policy = 42;
	CHECK(checks_of(now)[7].detail == "policy replication not caught up: have 41, want 42");
	CHECK_FALSE(is_ready(checks_of(now)));
	now.replication = {.have = 41, .want = 41, .unread = "policy records: damaged"};
	CHECK(checks_of(now)[7].detail == "policy replication unknown: have 41: policy records: damaged");
	CHECK_FALSE(is_ready(checks_of(now)));
	now.replication = {};
	now.cluster->fault = "no leader is known in term 3";
	CHECK(checks_of(now)[6].detail == "cluster membership not ready: no leader is known in term 3");
	CHECK(is_ready(dataplane_checks(checks_of(now))));
	now.cluster = ClusterHealth{.certificate_fault = "expired"};
	CHECK_FALSE(is_ready(checks_of(now)));
}

TEST_CASE("a full disk or a wrong clock makes a member not ready, without affecting packets")
{
	HealthInputs now = all_well();
	now.storage = {.free_bytes = 100 << 20, .total_bytes = 2000 << 20, .free_bytes_min = 256 << 20};
	const auto full = checks_of(now);
	CHECK(full[8].detail == "storage full: 104857600 bytes (100 MiB) are free of 2097152000, writes need "
				"268435456");
	CHECK_FALSE(is_ready(full));
	CHECK(is_ready(dataplane_checks(full)));
	now.storage.free_bytes = 1000 << 20;
	now.cluster = ClusterHealth{.clock = compare_clocks({-60'000, -60'000})};
	CHECK(checks_of(now)[11].detail ==
	      "this node's clock is 60.0 s ahead of those of the other members: is its time synchronised?");
	CHECK_FALSE(is_ready(checks_of(now)));
	CHECK(is_ready(dataplane_checks(checks_of(now))));
	now.cluster.reset();
	now.storage.damage = "raft.db: entry 7 is missing";
	CHECK(checks_of(now)[8].detail == "store corrupt: raft.db: entry 7 is missing");
}

TEST_CASE("a slow or nearly full disk passes the check with a warning")
{
	HealthInputs now = all_well();
	now.storage = {.free_bytes = 5000, .total_bytes = 10'000, .free_bytes_min = 100};
	CHECK(to_json(checks_of(now)).contains(R"({"name":"storage","ok":true,"detail":null})"));
	now.storage.is_slow = true;
	CHECK(to_json(checks_of(now)).contains(R"("ok":true,"detail":"slow disk: writes take longer)"));
	now.storage = {.free_bytes = 900, .total_bytes = 10'000, .free_bytes_min = 100};
	CHECK(to_json(checks_of(now)).contains(R"("ok":true,"detail":"nearly full: 900 bytes)"));
	CHECK(is_ready(checks_of(now)));
}

TEST_CASE("a member without failure tolerance is ready, warns and exports a metric")
{
	HealthInputs now = all_well();
	CHECK(!to_metrics(checks_of(now)).contains("cluster_losses_survived")); // alone
	now.cluster = ClusterHealth{.cluster = "leads in term 3", .losses_survived = 1};
	CHECK(to_json(checks_of(now)).contains(R"({"name":"cluster","ok":true,"detail":null})"));
	CHECK(to_metrics(checks_of(now)).contains("\ncluster_losses_survived 1\n"));
	now.cluster->losses_survived = 0;
	now.cluster->loss_warning = "one more loss stops writes: node n3 votes and is gone";
	CHECK(to_json(checks_of(now))
		      .contains(
			      R"({"name":"cluster","ok":true,"detail":"one more loss stops writes: node n3 votes and is gone"})"));
	CHECK(is_ready(checks_of(now)));
	CHECK(to_metrics(checks_of(now)).contains("\ncluster_losses_survived 0\n"));
	now.cluster->fault = "no leader is known in term 3";
	CHECK(checks_of(now)[6].detail == "cluster membership not ready: no leader is known in term 3");
	CHECK_FALSE(is_ready(checks_of(now)));
}
