// Runs the DNS proxy and the packet pipeline over the same maps.
#pragma once

#include "base/tls/test_hellos.h"
#include "dataplane/flows/test_world.h"
#include "features/dns/proxy/test_world.h"

#include <doctest/doctest.h>

namespace neuwerk::properties {

struct NameAppliance {
	static constexpr std::size_t bank_count = 512;
	names::test::World dns{{.client_queries_per_second = 0}};
	dataplane::test::World wire{256};
	std::uint16_t source_port = 0;
	bool has_sent_syn = false; // to the server, in the last call of connects()

	void enforce(const names::NameRules &rules, const policy::CompiledPolicy &compiled)
	{
		dns.enforce(names::NameRules()); // It keeps no grant.
		dns.enforce(rules);
		(void)dns.grants.take_updates();
		const std::size_t bank = dns.generation & 1;
		wire.config->hash_seed = 0;
		wire.config->policy_node_limit = wire.config->policy_decision_limit = bank_count;
		wire.nodes.resize(2 * bank_count);
		wire.decisions.resize(2 * bank_count);
		REQUIRE(std::max(compiled.node_count(), compiled.decisions().size()) <= bank_count);
		compiled.write_nodes(std::span(wire.nodes).subspan(bank * bank_count, bank_count));
		std::ranges::copy(compiled.decisions(), &wire.decisions[bank * bank_count]);
		wire.active = {dns.generation, {compiled.root(), compiled.root()}};
		std::ranges::fill(wire.lines, nw_flow_line{});
		wire.events.all.clear();
		wire.grants = dns.table;
		wire.start();
	}

	// Sends a SYN and a ClientHello, which has no server name if that is empty.
	bool connects(std::uint32_t server, std::uint16_t port, const char *server_name)
	{
		namespace hellos = tls::test;
		const std::string hello = hellos::record(
			hellos::handshake(*server_name ? hellos::name_extension(server_name) : ""));
		wire.hops[dataplane::test::outside_hop].mtu_bytes = 9000;
		wire.next_hops.private_server = ipv4(server);
		dataplane::test::Frame spec{.destination = server,
					    .source_port = static_cast<std::uint16_t>(++source_port | 0x8000),
					    .destination_port = port,
					    .protocol = NW_PROTOCOL_TCP,
					    .payload_bytes = 0};
		auto syn = bytes_of(spec);
		spec.tcp_flags = NW_SEEN_ACK;
		spec.payload_bytes = static_cast<std::uint16_t>(hello.size());
		auto data = bytes_of(spec);
		std::ranges::copy_backward(hello, data.end());
		data[NW_ETHERNET_BYTES + NW_IPV4_MIN_BYTES + 7] = 1; // the sequence number
		has_sent_syn = wire.arrive(syn, 0).verdict == NW_VERDICT_forwarded_by_poller;
		return has_sent_syn && wire.arrive(data, 0).verdict == NW_VERDICT_forwarded_by_poller;
	}
};

} // namespace neuwerk::properties
