// Tests the admission of streams, and the control planes' status of each data plane.
#include "world.h"

using namespace neuwerk;
using namespace neuwerk::distribution;

namespace {

struct Recorder final : Downlink {
	std::optional<Status> end;
	void send(Frame) override {}
	void close(const Status &status) override
	{
		end = status;
	}
};

v1::NodeMessage connect_of(const std::string &node_id)
{
	v1::NodeMessage message;
	v1::NodeFacts &node = *message.mutable_connect()->mutable_node();
	node.set_node_id(node_id);
	node.set_version("1.4.0");
	node.set_heartbeat_ms(1000);
	return message;
}

} // namespace

TEST_CASE("the table of version skew")
{
	const struct {
		const char *control_plane, *data_plane;
		bool same_minor, n_minus_1;
	} rows[] = {
		{"1.4.0", "1.4.0", true, true},    {"1.4.0", "1.4.2", true, true},
		{"1.4.2", "1.4.0", true, true},    {"1.4.0", "v1.4.1-rc1", true, true},
		{"1.4.0", "1.5.0", false, false},  {"1.5.0", "1.4.9", false, true},
		{"1.6.0", "1.4.0", false, false},  {"2.0.0", "1.9.0", false, false},
		{"2.4.0", "1.4.0", false, false},  {"1.4.0", "2.4.0", false, false},
		{"1.4.0", "1.40.0", false, false}, {"1.10.0", "1.9.0", false, true},
		{"1.4.0", "dev", false, false},    {"1.4.0", "", false, false},
	};
	for (const auto &row : rows)
		for (const SkewPolicy skew : {SkewPolicy::same_minor, SkewPolicy::n_minus_1}) {
			const std::string words = text("version mismatch: CP=", row.control_plane,
						       " DP=", row.data_plane, " (major.minor must match)");
			CAPTURE(words);
			World world;
			world.add("cp", {.version = row.control_plane, .skew = skew});
			const Machine &node = world.add("dp", {.parents = {"cp"}, .version = row.data_plane});
			world.publish();
			const bool is_served =
				skew == SkewPolicy::same_minor ? row.same_minor : row.n_minus_1;
			CHECK(world.converges(1s) == is_served);
			CHECK(node.status().last_error == (is_served ? "" : "FAILED_PRECONDITION: " + words));
			CHECK(is_stale(world.listed("dp")) != is_served);
			CHECK(world.listed("dp").rejection() == (is_served ? "" : words));
		}
}

TEST_CASE("a data plane that is older than the previous release is refused with the way to upgrade")
{
	World world;
	world.add("cp", {.version = "0.1.0+20270105120000.g1a2b3c4d"});
	world.add("previous", {.parents = {"cp"}, .version = "0.1.0+20270104193011.ga7187f3e"});
	world.publish();
	REQUIRE(world.converges(1s));
	const Machine &old =
		world.add("old", {.parents = {"cp"}, .version = "0.1.0+20270102192816.g9c8df257"});
	CHECK_FALSE(world.converges(1s));
	CHECK(old.status().last_error.ends_with(
		"is too old: upgrade all nodes to 0.1.0+20270104193011.ga7187f3e first"));
	CHECK(world.listed("old").rejection().starts_with(
		"release 0.1.0+20270102192816.g9c8df257 is too old"));
}

TEST_CASE("a data plane refuses a parent that is older than the previous release")
{
	World world;
	world.add("cp");
	world.publish();
	Machine &child = world.add("dp", {.parents = {"cp"}});
	child.meddle = [](v1::ControlMessage &message) {
		if (message.has_welcome())
			message.mutable_welcome()->clear_accepts_rule_hits();
	};
	CHECK_FALSE(world.converges(1s));
	CHECK(child.status().last_error.contains("its release is too old: upgrade all"));
	child.meddle = {};
	CHECK(world.converges(1min));
}

TEST_CASE("revocation is checked first, then the certificate's node id, a second instance, the version")
{
	World world;
	world.welcome.mutable_directives()->add_revoked_serials("stolen");
	world.add("cp");
	const Machine &first = world.add("a", {{"cp"}});
	world.run(1s);
	const auto refusal_of = [&](const std::string &name, const std::string &certified_as) {
		const Machine &node = world.add(name, {.parents = {"cp"},
						       .version = "9.0.0",
						       .node_id = "a",
						       .certified_as = certified_as});
		world.run(1s);
		return node.status().last_error;
	};
	CHECK(refusal_of("stolen", "b") == "PERMISSION_DENIED: certificate stolen is revoked");
	CHECK(refusal_of("other", "b") == "PERMISSION_DENIED: node_id a is not that of the certificate, b");
	CHECK(refusal_of("nameless", "") ==
	      "PERMISSION_DENIED: the certificate lacks the URI urn:neuwerk:node:a");
	CHECK(refusal_of("clone", "a").starts_with("ALREADY_EXISTS: "));
	world.run(5min);
	CHECK(first.dials.size() == 1);
	CHECK(world.listed("a").node().version() == "1.4.0");
	CHECK_FALSE(is_stale(world.listed("a")));
}

TEST_CASE("a stream that does not keep to the protocol is ended")
{
	ManualClock clock;
	Distributor parent(clock, {.version = "1.4.0", .requires_node_uri = true}, {.stream_count = 1});
	const auto end_after = [&](const std::vector<v1::NodeMessage> &messages,
				   const std::string &certified = "a") {
		Recorder link;
		const auto id = parent.opened(link, {"1", certified});
		for (const v1::NodeMessage &message : messages)
			parent.received(id, message);
		clock.advance(10s);
		parent.tick();
		parent.closed(id);
		return link.end.value_or(Status{StatusCode::ok, ""});
	};
	v1::NodeMessage heartbeat, long_one;
	heartbeat.mutable_heartbeat();
	long_one.mutable_heartbeat()->set_cache_error(std::string(4000, 'x'));
	CHECK(end_after({connect_of("a")}, "").code == StatusCode::permission_denied);
	CHECK(end_after({connect_of("a"), heartbeat, {}}).code ==
	      StatusCode::ok); // the last: of a newer release
	CHECK((end_after({heartbeat}) ==
	       Status{StatusCode::invalid_argument, "first message must be ConnectRequest"}));
	CHECK(end_after({connect_of("a"), connect_of("a")}).code == StatusCode::invalid_argument);
	CHECK(end_after({connect_of("a"), long_one}).code == StatusCode::invalid_argument);
	CHECK(end_after({connect_of("../a\n")}).code == StatusCode::invalid_argument);
	CHECK(end_after({}).code == StatusCode::deadline_exceeded);
	Recorder holder;
	(void)parent.opened(holder, {});
	CHECK(end_after({}).code == StatusCode::resource_exhausted);
}

TEST_CASE("a silent node is stale after three heartbeats and not before; one that left is listed for a day")
{
	World world;
	world.add("cp");
	Machine &node = world.add("dp", {{"cp"}});
	world.run(65s);
	node.unplug();
	world.run(30s - 1ms * world.listed("dp").silent_ms());
	CHECK_FALSE(is_stale(world.listed("dp")));
	world.run(1ms);
	CHECK(is_stale(world.listed("dp")));
	node.is_plugged = true;
	CHECK(world.within(20s, [&] { return !is_stale(world.listed("dp")); }));
	node.kill();
	world.run(10ms);
	CHECK(is_stale(world.listed("dp")));
	world.run(23h);
	CHECK_FALSE(world.listed("dp").is_open());
	world.run(61min);
	CHECK(world.fleet().nodes().empty());
}

TEST_CASE("the retry backoff grows from 5 s to 60 s with full jitter, and resets after a stable stream")
{
	World world;
	Machine &parent = world.add("cp");
	world.add_many(200, {{"cp"}});
	for (int outage = 0; outage < 2; outage++) {
		world.run(130s);
		for (auto &[name, node] : world.machines)
			node.dials = {world.clock.now()};
		parent.kill();
		world.run(5min);
		std::size_t attempt = 0;
		for (const Duration ceiling : {5s, 10s, 20s, 40s, 60s, 60s}) {
			std::set<Duration> gaps;
			for (const auto &[name, node] : world.machines)
				if (node.subscriber)
					gaps.insert(node.dials.at(attempt + 1) - node.dials.at(attempt));
			attempt++;
			CHECK(in_ms(*gaps.begin()) < in_ms(ceiling / 10));
			CHECK(in_ms(*gaps.rbegin()) > in_ms(ceiling * 9 / 10));
			CHECK(in_ms(*gaps.rbegin()) <= in_ms(ceiling + 200ms));
		}
		parent.start();
	}
}

TEST_CASE("a short retry interval keeps the pauses short")
{
	DialOrder order("node",
			{.parents = [] { return std::vector<std::string>{"cp"}; }, .retry_interval = 200ms});
	Instant now{};
	for (int attempt = 0; attempt < 100; attempt++, now += 2400ms) {
		REQUIRE(order.next(now, true));
		order.failed(now);
	}
}

TEST_CASE("an election goes unnoticed; a control plane that stays cut off is left for another")
{
	World world;
	world.add("a");
	world.add("b");
	const Machine &node = world.add("dp", {{"a", "b"}});
	world.publish();
	world.run(5min);
	const std::string first = node.status().address;
	v1::Welcome cut_off = world.welcome;
	cut_off.set_is_cut_off(true);
	world[first].distributor->welcome_with(cut_off);
	world.run(50s);
	world.update_control_planes();
	world.run(5min);
	CHECK(node.dials.size() == 1);
	CHECK(world.listed("dp").bundles_sent() == 1);
	world[first].distributor->welcome_with(cut_off);
	world.run(65s);
	CHECK(node.status().address != first);
	CHECK_FALSE(node.status().cut_off_since.has_value());
}
