// Tests the search for SNAT flows in a table of two segments.
#include "proxy/process/snat_flows.h"

#include "policy/model/abi_address.h"
#include "path/flow.h"

#include <doctest/doctest.h>
#include <netinet/in.h>

namespace neuwerk::proxy {

TEST_CASE("a SNAT flow holds its port towards its server until it ends, also in a table that has grown")
{
	const Address external = ipv4(0xc0000202);
	const Endpoint server{ipv4(0xc6336407), 443};
	std::vector<nw_flow_line> table(256);
	nw_config config{};
	config.flow_line_mask = 255;
	config.external[0] = model::to_abi(external);
	const auto add = [&](std::uint16_t port) -> nw_flow_line & {
		const nw_flow_line flow{.sequence = 2,
					.protocol = IPPROTO_TCP,
					.kind = NW_LINE_INBOUND,
					.remote = model::to_abi(server.address),
					.remote_port_be = htons(server.port),
					.external_port_be = htons(port)};
		const nw_tuple reply = nw_inbound_tuple(&flow, &config);
		std::uint32_t index = nw_flow_hash(&reply, config.hash_seed);
		while (table[index % table.size()].sequence != 0)
			index++;
		return table[index % table.size()] = flow;
	};
	add(40000);
	nw_flow_line &ending = add(40001);
	SnatFlows flows(config, {std::span(table).first(128), std::span(table).last(128)}, 40000, 8);
	CHECK(flows.holds({external, 40001}, server));
	ending.protocol = NW_LINE_PROTOCOL_DEAD;
	flows.forget_ended();
	for (const std::uint32_t mask : {255, 511}) {
		config.flow_line_mask = mask;
		flows.forget_ended();
		CHECK(flows.holds({external, 40000}, server));
		CHECK_FALSE(flows.holds({external, 40001}, server));
		CHECK_FALSE(flows.holds({external, 40000}, {server.address, 80}));
	}
}

} // namespace neuwerk::proxy
