// Tests the count of flows that another policy would end, and its time limit.
#include "controller/policy/ending_flows.h"

#include "controller/policy/fake_test_parts.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

policy::CompiledPolicy compiled(std::string_view rules)
{
	const std::string document =
		"source_groups: [{id: g, mode: enforce, sources: {cidrs: [10.0.0.0/8]}, rules: [" +
		std::string(rules) + "]}]";
	const auto policy = policy::parse(document, policy::Syntax::yaml);
	REQUIRE(policy);
	auto result = policy::compile(*policy, {}, {});
	REQUIRE(result);
	return std::move(*result);
}

v1::Flow flow_to(const char *protocol, std::uint32_t port)
{
	v1::Flow flow;
	flow.set_inside_address("10.0.0.5");
	flow.set_inside_port(40000);
	flow.set_remote_address("198.51.100.7");
	flow.set_remote_port(port);
	flow.set_protocol(protocol);
	return flow;
}

// Each listed flow advances the clock.
class SlowPoller final : public PollerLink {
public:
	explicit SlowPoller(ManualClock &clock) : clock_(clock) {}
	Result<v1::StatusReply> status() override
	{
		v1::StatusReply reply;
		reply.set_active_flows(1'000'000);
		return reply;
	}
	Result<> list_flows(const v1::ListFlowsRequest &,
			    const std::function<bool(const v1::Flow &)> &take) override
	{
		do
			clock_.advance(flow_evaluation_timeout / 10);
		while (take(flow_to("tcp", 443)));
		return {};
	}

private:
	ManualClock &clock_;
};

const char *const web_ssh_ping = "{id: web, action: allow, match: {proto: tcp, dst_ports: [22, 443]}},"
				 "{id: ping, action: allow, match: {proto: icmp, icmp_types: [8]}}";
const char *const web = "{id: web, action: allow, match: {proto: tcp, dst_ports: [443]}}";

} // namespace

TEST_CASE("a flow ends when the new policy denies what the old one allows")
{
	const ManualClock clock;
	FakePoller poller;
	// The old policy denies the last flow too, so it ends in either case.
	poller.flows = {flow_to("tcp", 443), flow_to("tcp", 22), flow_to("icmp", 0), flow_to("udp", 53)};
	const auto count = count_ending_flows(poller, clock, compiled(web_ssh_ping), compiled(web));
	REQUIRE(count);
	CHECK(count->active == 4);
	CHECK(count->judged == 4);
	CHECK(count->ending == 2);
	CHECK(count_ending_flows(poller, clock, compiled(web), compiled(web_ssh_ping))->ending == 0);
}

TEST_CASE("a closed connection is not interrupted, but a half-closed one is")
{
	FakePoller poller;
	for (const char *state : {"closing", "half_closed", "established"})
		poller.flows.emplace_back(flow_to("tcp", 443)).set_state(state);
	CHECK(count_ending_flows(poller, ManualClock(), compiled(web), compiled(""))->ending == 2);
}

TEST_CASE("a million flows are sampled within the time limit")
{
	ManualClock clock;
	SlowPoller poller(clock);
	const auto count = count_ending_flows(poller, clock, compiled(web), compiled(""));
	REQUIRE(count);
	CHECK(count->active == 1'000'000);
	CHECK(count->judged == 10);
	CHECK(count->ending == 10);
}

TEST_CASE("the count is unavailable without a poller")
{
	const ManualClock clock;
	FakePoller poller;
	poller.answers = false;
	const auto count = count_ending_flows(poller, clock, compiled(web), compiled(""));
	REQUIRE_FALSE(count);
	CHECK(count.error().kind == ErrorKind::unavailable);
}
