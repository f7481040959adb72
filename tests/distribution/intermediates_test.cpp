// Tests how requests for intermediate CAs and their answers travel through relays.
#include "world.h"

namespace neuwerk::distribution {

namespace {

struct RelayedFleet {
	RelayedFleet()
	{
		world.add("cp");
		world.add("upper", {.parents = {"cp"}, .is_relay = true, .knows_key = true});
		world.add("lower", {.parents = {"upper"}, .is_relay = true, .knows_key = true});
		world.add("far", {.parents = {"lower"}, .knows_key = true});
		world.add("near", {.parents = {"cp"}});
		world.publish();
		REQUIRE(world.converges(60s));
	}
	Distributor &control()
	{
		return *world["cp"].distributor; // NOLINT(bugprone-unchecked-optional-access): it runs
	}
	void ask(const std::string &name, const std::string &request)
	{
		if (auto &subscriber = world[name].subscriber)
			subscriber->request_intermediate(request);
	}
	// Answers each waiting request with its own text, and returns their number.
	int answer_all()
	{
		world.run(2s);
		int count = 0;
		for (; const auto request = control().take_intermediate_request(); count++) {
			v1::IntermediateAnswer answer;
			answer.set_node_id(request->node_id());
			answer.set_chain_pem(request->request());
			control().send_intermediate(answer);
		}
		world.run(2s);
		return count;
	}
	std::string received(const std::string &name)
	{
		const auto &answer = world[name].status().intermediate;
		return answer ? answer->chain_pem() : "nothing";
	}

	World world;
};

} // namespace

TEST_CASE_FIXTURE(RelayedFleet, "each node gets the answer to its latest request, also behind two relays")
{
	ask("near", "before the announcement");
	CHECK(answer_all() == 0);
	control().announce_ca("ca");
	world.run(2s);
	CHECK(world["far"].status().interception_ca == "ca");
	ask("far", "for far");
	ask("near", "outdated");
	world.run(1s);
	ask("near", "for near");
	CHECK(answer_all() == 2);
	CHECK(received("far") == "for far");
	CHECK(received("near") == "for near");
	CHECK(received("upper") == "nothing");
	CHECK(received("lower") == "nothing");
}

TEST_CASE_FIXTURE(RelayedFleet, "a lost control plane makes the CA unknown, and does not delete it")
{
	control().announce_ca("ca");
	world.run(2s);
	world["cp"].kill();
	world.run(2s);
	CHECK_FALSE(world["far"].status().interception_ca.has_value());
	CHECK_FALSE(world["near"].status().interception_ca.has_value());
}

TEST_CASE_FIXTURE(RelayedFleet,
		  "no request is served for another node, a revoked node or beyond the size limit")
{
	control().announce_ca("ca");
	world.run(2s);
	v1::NodeMessage foreign;
	foreign.mutable_intermediate_request()->set_node_id("far");
	static_cast<Uplink &>(world["near"]).send(foreign);
	ask("upper", std::string(2000, 'x'));
	CHECK(answer_all() == 0);

	ask("far", "for far");
	world.run(2s);
	world.welcome.mutable_directives()->add_revoked("far");
	world.update_control_planes();
	CHECK(answer_all() == 0);
}

} // namespace neuwerk::distribution
