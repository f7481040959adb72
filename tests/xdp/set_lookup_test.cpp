// Runs the XDP program on the table of address sets, while that table changes and grows.
#include "private_corridor.h"

#include "abi/block.h"
#include "controller/sets/addresses/set_store.h"
#include "dataplane/flows/flow_table.h"
#include "dataplane/maps/maps.h"
#include "dataplane/publish/frame.h"
#include "policy/model/abi_address.h"
#include "path/parse.h"
#include "policy/policy.h"

#include <doctest/doctest.h>
#include <linux/bpf.h>

#include <random>
#include <thread>

namespace {

using namespace neuwerk;
using address_sets::blocks_set, address_sets::Entry, xdp_test::PrivateCorridor;

constexpr Address client = ipv4(0x0a000002), server = ipv4(0xc633640a);
constexpr Address client6(Address::Bytes{0xfd}), server6(Address::Bytes{0x3f, 0xff});

struct SetFixture {
	SetFixture()
	{
		REQUIRE(made.corridor().set_blocks(std::array{dataplane::Block{{server, 32}, 3'600'000}}));
	}

	bool is_blocked(const Address &to)
	{
		const model::Packet packet{to.is_ipv4() ? client : client6, to, NW_PROTOCOL_UDP, 5000, 9};
		return made.corridor().explain(packet).value().verdict == NW_VERDICT_dropped_blocked;
	}

	Address any_address()
	{
		Address::Bytes bytes{0x20, 0x01, 0x0d, 0xb8};
		bytes[7] = random();
		bytes[15] = random();
		return random() % 2 ? Address(bytes) : ipv4(0xc6120000 + random() % 65536);
	}

	std::vector<Entry> any_entries(std::size_t count)
	{
		std::vector<Entry> entries{{{server, 32}}, {{server6, 128}}};
		while (entries.size() < count) {
			const Address address = any_address();
			entries.push_back({Network::around(address, address.bit_count() - random() % 3)});
		}
		return entries;
	}

	PrivateCorridor made = PrivateCorridor::make({.flow_lines = 1024, .policy_nodes = 64}, true).value();
	const dataplane::PinnedMaps maps =
		dataplane::PinnedMaps::open(made.pin(""), dataplane::MapUser::neuwerkd).value();
	const SystemClock clock{};
	address_sets::SetStore store{*made.corridor().shared_memory().address_sets, clock};
	std::mt19937 random{1};
};

} // namespace

TEST_CASE_FIXTURE(SetFixture, "XDP agrees with the store, and an entry that every version has never lapses")
{
	REQUIRE(store.replace(blocks_set, any_entries(2)));
	REQUIRE(is_blocked(server));
	int lapse_count = 0;
	std::jthread reader([&](const std::stop_token &stop) {
		while (!stop.stop_requested())
			lapse_count += !is_blocked(server) + !is_blocked(server6);
	});
	for (std::size_t count = 1000; count <= 20'000; count += 1000)
		REQUIRE(store.replace(blocks_set, any_entries(count)));
	reader = {};
	CHECK(lapse_count == 0);
	REQUIRE(store.replace("other", any_entries(20'000)));
	for (int i = 0; i < 5000; i++) {
		const Address address = any_address();
		const auto matches = store.lookup(address);
		REQUIRE(is_blocked(address) == (!matches.empty() && matches[0].set == blocks_set));
	}

	// A restart inherits both sets.
	const auto restarted = dataplane::Corridor::open({.bpffs = made.pin(""),
							  .ports = {{"inside", NW_SIDE_INSIDE}},
							  .sizes = {.flow_lines = 1024, .policy_nodes = 64}});
	CHECK(address_sets::SetStore(*restarted.value().shared_memory().address_sets, clock)
		      .lookup(server6)
		      .size() == 2);
}

TEST_CASE_FIXTURE(SetFixture, "the blocks that an older release has left apply until the set is written")
{
	CHECK_FALSE(is_blocked(server));
	maps.config.as<nw_config>()->has_blocks = NW_BLOCKS_IN_TRIE;
	CHECK(is_blocked(server));
	Address::Bytes same_ending = server.bytes();
	same_ending[0] = 0x20;
	CHECK_FALSE(is_blocked(Address(same_ending)));
}

TEST_CASE_FIXTURE(SetFixture, "a change of a set makes an established flow evaluate the policy again")
{
	model::Policy policy;
	model::SourceGroup &group = policy.source_groups.emplace_back();
	group.sources.prefixes = {{client, 32}};
	group.default_action = model::Action::allow;
	REQUIRE(made.corridor().publish(policy::compile(policy, {}, {}).value(), 1));
	maps.next_hops.as<nw_next_hop>()[1] = {.sequence = 2, .mtu_bytes = 1500, .port = 1};
	const nw_flow_line line{.protocol = NW_PROTOCOL_UDP,
				.inside = model::to_abi(client),
				.remote = model::to_abi(server),
				.inside_port_be = NW_BE16(5000),
				.remote_port_be = NW_BE16(9),
				.next_hop = 1};
	REQUIRE(dataplane::FlowTable(maps.flow_table.elements<nw_flow_line>(), *maps.config.as<nw_config>(),
				     1)
			.publish(line, 0));
	const Fd program = made.enforcing_program("inside").value();
	const auto frame =
		dataplane::frame_of({client, server, NW_PROTOCOL_UDP, 5000, 9}, xdp_test::inside_mac);
	REQUIRE(store.replace("pods", {{{client, 32}}}));
	CHECK(PrivateCorridor::run(program, frame) == XDP_REDIRECT);

	// No rule refers to a set, so the test changes the decisions in place.
	for (nw_decision &decision : maps.policy_decisions.elements<nw_decision>())
		decision.verdict = NW_VERDICT_denied_by_rule;
	CHECK(PrivateCorridor::run(program, frame) == XDP_REDIRECT);
	REQUIRE(store.replace("pods", {}));
	CHECK(PrivateCorridor::run(program, frame) == XDP_DROP);
}
