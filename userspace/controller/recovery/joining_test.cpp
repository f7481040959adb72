// Tests which store a used appliance keeps when it joins a cluster, and what happens to the other.
#include "controller/recovery/joining.h"

#include "base/fd.h"
#include "base/temporary_directory.h"
#include "base/text.h"
#include "cluster/pki/test_sanitizers.h"
#include "cluster/raft/transport/transport.h"
#include "controller/recovery/offline.h"
#include "controller/recovery/own_records.h"

#include <doctest/doctest.h>

#include <netinet/in.h>
#include <sys/socket.h>

#include <ctime>
#include <filesystem>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

[[maybe_unused]] const bool tls_1_3_only =
	(cluster::allow_only_tls_1_3(), true); // before any test starts a thread

std::uint16_t free_port()
{
	const Fd descriptor(socket(AF_INET, SOCK_STREAM, 0));
	sockaddr_in address{};
	address.sin_family = AF_INET;
	address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	socklen_t bytes = sizeof address;
	REQUIRE(bind(descriptor.get(), reinterpret_cast<const sockaddr *>(&address), bytes) == 0);
	REQUIRE(getsockname(descriptor.get(), reinterpret_cast<sockaddr *>(&address), &bytes) == 0);
	return ntohs(address.sin_port);
}

std::int64_t now_ms()
{
	return std::time(nullptr) * 1000;
}

// A machine with a state directory of its own; all have the same token.
struct Machine {
	TemporaryDirectory directory;
	SystemFiles files;
	Config config;
	std::vector<std::string> waiting_lines;

	explicit Machine(std::vector<std::string> seeds = {})
	{
		config.paths.state = directory.path();
		ClusterConfig cluster;
		cluster.bind = {ipv4(0x7f000001), free_port()};
		cluster.join_bind = Endpoint{ipv4(0x7f000001), free_port()};
		cluster.advertise = format_endpoint(cluster.bind);
		cluster.join_seeds = std::move(seeds);
		cluster.data_directory = directory / "cluster";
		cluster.node_id_path = directory / "node_id";
		cluster.token_path = directory / "bootstrap-token";
		config.cluster = cluster;
		const std::string token =
			text(R"({"tokens":[{"kid":"k1","token":"hex:)", std::string(64, '7'), R"("}]})");
		REQUIRE(write_whole(files, cluster.token_path, token));
	}
	[[nodiscard]] state::Options store() const
	{
		state::Options options{.directory = directory / "store", .synced = false};
		options.limits.free_bytes_min = 0;
		return options;
	}
	// Creates the store of a standalone node. `keys` are the records that a user wrote.
	void stand_alone(const std::vector<std::string> &keys = {})
	{
		const auto own = state::Store::open(store());
		REQUIRE(own);
		for (const std::string &key : keys)
			REQUIRE((*own)->write({{state::put(key, "12")}, "somebody"}));
	}
	[[nodiscard]] cluster::MemberOptions options(const ClusterConfig &cluster) const
	{
		cluster::MemberOptions options;
		options.data_directory = cluster.data_directory;
		options.node_id_path = cluster.node_id_path;
		options.token_path = cluster.token_path;
		options.bind = cluster.bind;
		options.join_bind = join_bind_of(cluster);
		options.advertise = cluster.advertise;
		options.seeds = cluster.join_seeds;
		options.store = store();
		options.now_ms = now_ms;
		options.wait = [](std::chrono::milliseconds) { return true; };
		options.min_voters = 1;
		return options;
	}
	Joining joining(SeedProbe probe = cluster::look_at_listener)
	{
		return Joining(
			{.files = files,
			 .config = config,
			 .store = store(),
			 .now_ms = now_ms,
			 .wait = [](std::chrono::milliseconds) { return true; },
			 .on_waiting = [this](std::string_view line) { waiting_lines.emplace_back(line); },
			 .probe = std::move(probe)});
	}
	Result<std::unique_ptr<cluster::Member>> start(SeedProbe probe = cluster::look_at_listener)
	{
		Joining join = joining(std::move(probe));
		const auto settled = NW_TRY(join.settle());
		auto member = cluster::Member::start(options(settled), files);
		if (member)
			join.finish();
		return member;
	}
	[[nodiscard]] std::vector<std::string> set_aside() const
	{
		std::vector<std::string> names;
		for (const auto &entry : std::filesystem::directory_iterator(directory.path()))
			if (const std::string name = entry.path().filename(); name.contains(".before-join-"))
				names.push_back(name);
		return names;
	}
};

struct Seed : Machine {
	std::unique_ptr<cluster::Member> member;

	Seed()
	{
		auto started = start();
		REQUIRE_MESSAGE(started, (started ? "" : started.error().what));
		member = std::move(*started);
	}
	[[nodiscard]] std::string address() const
	{
		return text("127.0.0.1:", member->join_port());
	}
	[[nodiscard]] const std::string &cluster_id() const
	{
		return member->identity().cluster_id;
	}
	// Probes this member for any address, because the ports of these tests are not consecutive.
	[[nodiscard]] SeedProbe probe() const
	{
		return [this](const std::string &) {
			return cluster::look_at_listener(format_endpoint(member->endpoint()));
		};
	}
};

void await_records(const cluster::Member &member)
{
	while (!member.has_records())
		std::this_thread::yield();
}

} // namespace

// gRPC is not built with TSan: what it hands from thread to thread looks like a race.
TEST_SUITE_BEGIN("joining" * doctest::skip(cluster::testing::is_under_tsan));

TEST_CASE("an unused appliance joins, and its store is renamed")
{
	const Seed seed;
	Machine machine({seed.address()});
	machine.stand_alone();
	const auto member = machine.start();
	REQUIRE_MESSAGE(member, (member ? "" : member.error().what));
	CHECK((*member)->identity().cluster_id == seed.cluster_id());
	await_records(**member);
	const auto aside = machine.set_aside();
	REQUIRE(aside.size() == 1);
	CHECK(inspect_own_records({.directory = machine.directory / aside[0], .synced = false})->has_value());
}

TEST_CASE("an appliance with user records reports them, and changes nothing")
{
	const Seed seed;
	Machine machine({seed.address()});
	machine.stand_alone({"policy/version", "auth/service-accounts/item/a"});
	const auto refused = machine.start();
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::invalid_argument);
	for (const char *words :
	     {"a policy of revision 12, 1 account", "take-over cluster", "take-over mine"})
		CHECK_MESSAGE(refused.error().what.contains(words), refused.error().what);
	CHECK(machine.set_aside().empty());
	CHECK((*inspect_own_records(machine.store()))->made == "a policy of revision 12, 1 account");
}

TEST_CASE("a take-over choice is applied once")
{
	const Seed seed;
	Machine machine({seed.address()});
	machine.stand_alone({"policy/version"});
	REQUIRE(choose_take_over(machine.files, machine.config, TakeOver::cluster));
	{
		const auto member = machine.start();
		REQUIRE_MESSAGE(member, (member ? "" : member.error().what));
		CHECK((*member)->identity().cluster_id == seed.cluster_id());
		await_records(**member);
	}
	CHECK(machine.set_aside().size() == 1);
	CHECK_FALSE(std::filesystem::exists(take_over_path_of(machine.config)));
	const auto again = machine.start();
	REQUIRE(again);
	CHECK(machine.set_aside().size() == 1);
}

TEST_CASE("a node that keeps its records creates a cluster with them, regardless of the seed")
{
	const Seed seed;
	Machine machine({seed.address()});
	machine.stand_alone({"policy/version"});
	REQUIRE(choose_take_over(machine.files, machine.config, TakeOver::mine));
	const auto member = machine.start();
	REQUIRE_MESSAGE(member, (member ? "" : member.error().what));
	CHECK((*member)->identity().cluster_id != seed.cluster_id());
	CHECK((*member)->store().get("policy/version")->has_value());
	CHECK(std::filesystem::exists(stays_apart_path_of(*machine.config.cluster)));
}

TEST_CASE("a node that the cluster refuses is unchanged")
{
	const Seed seed;
	Machine machine({seed.address()});
	machine.stand_alone({"policy/version"});
	REQUIRE(choose_take_over(machine.files, machine.config, TakeOver::cluster));
	REQUIRE(write_whole(machine.files, machine.config.cluster->token_path,
			    R"({"tokens":[{"kid":"k1","token":"hex:00"}]})"));
	const auto refused = machine.start();
	REQUIRE_FALSE(refused);
	CHECK(refused.error().kind == ErrorKind::unauthenticated);
	CHECK(machine.set_aside().empty());
	CHECK((*inspect_own_records(machine.store()))->made == "a policy of revision 12");
}

TEST_CASE("after a seed is added, an unused single-node cluster joins, and one with records stays")
{
	const Seed seed;
	Machine untouched, used;
	for (Machine *machine : {&untouched, &used}) {
		const auto founded = machine->start();
		REQUIRE(founded);
		if (machine == &used)
			REQUIRE((*founded)->store().write(
				{{state::put("policy/version", "12")}, "somebody"}));
		// Wait for the member list.
		while (!machine->files.read(machine->directory / "cluster/members"))
			std::this_thread::yield();
		machine->config.cluster->join_seeds = {seed.address()};
	}
	const auto joined = untouched.start(seed.probe());
	REQUIRE_MESSAGE(joined, (joined ? "" : joined.error().what));
	CHECK((*joined)->identity().cluster_id == seed.cluster_id());
	CHECK(untouched.set_aside().size() == 2);

	{
		const auto stayed = used.start(seed.probe());
		REQUIRE(stayed);
		CHECK((*stayed)->identity().cluster_id != seed.cluster_id());
	}
	REQUIRE(choose_take_over(used.files, used.config, TakeOver::cluster));
	const auto left = used.start(seed.probe());
	REQUIRE_MESSAGE(left, (left ? "" : left.error().what));
	CHECK((*left)->identity().cluster_id == seed.cluster_id());
}

TEST_CASE("a node stays in its own cluster while the seed is unreachable")
{
	Machine machine;
	std::string cluster_id;
	{
		const auto founded = machine.start();
		REQUIRE(founded);
		cluster_id = (*founded)->identity().cluster_id;
	}
	machine.config.cluster->join_seeds = {"127.0.0.1:1"};
	REQUIRE(choose_take_over(machine.files, machine.config, TakeOver::cluster));
	const auto member = machine.start();
	REQUIRE(member);
	CHECK((*member)->identity().cluster_id == cluster_id);
	CHECK(std::filesystem::exists(take_over_path_of(machine.config))); // for a start that finds the seed
}

TEST_SUITE_END();
