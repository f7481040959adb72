// Tests the section `balancer.geneve`, the parser of tunnel packets, and the warnings.
#include "base/text.h"
#include "features/geneve/counters.h"
#include "features/geneve/geneve_config.h"
#include "path/geneve.h"

#include <doctest/doctest.h>

namespace neuwerk::daemon {

namespace {

using namespace std::chrono_literals;

const ConfigSection geneve_section{geneve_keys};
const ConfigSection *const geneve_sections[] = {&geneve_section};
constexpr const char *usual_keys = "sources: [10.0.0.0/24], clients: [10.0.1.0/24]";
constexpr const char *usual_ports = "ports: [{interface: eth0, side: outside}]";

std::string yaml_with(const std::string &keys, const std::string &dataplane = usual_ports)
{
	return text("version: 1\ndataplane: {", dataplane, "}\nbalancer: {geneve: {", keys, "}}\n");
}

std::string refusal_of(const std::string &yaml)
{
	const auto config = parse_config(yaml, {}, geneve_sections);
	return config ? "accepted" : config.error().what;
}

// Returns the headers of a frame with these options and an inner packet of 20 bytes.
nw_geneve_header header_with(const std::vector<std::uint32_t> &options)
{
	nw_geneve_header header{};
	const auto udp_bytes = static_cast<__u16>(16 + 4 * options.size() + 20);
	header.ip.total_bytes_be = NW_BE16(udp_bytes + 20);
	header.udp.bytes_be = NW_BE16(udp_bytes);
	header.version_and_words = static_cast<__u8>(options.size());
	header.protocol_be = NW_BE16(NW_ETHERTYPE_IPV4);
	for (std::size_t i = 0; i < options.size() && i < NW_GENEVE_OPTION_WORDS; i++)
		header.option_be[i] = NW_BE32(options[i]);
	return header;
}

std::pair<nw_geneve_outcome, __u64> read(nw_geneve_header header)
{
	__u64 endpoint = 0;
	const auto outcome =
		nw_read_geneve(&header, NW_ETHERNET_BYTES + NW_HOST16(header.ip.total_bytes_be), &endpoint);
	return {outcome, endpoint};
}

} // namespace

TEST_CASE("the tunnel implies a port, a host service and the internal networks, also after config explain")
{
	const std::string yaml = yaml_with(usual_keys);
	for (const std::string &written : {yaml, explain_config(yaml, {}, geneve_sections).value()}) {
		const Config config = parse_config(written, {}, geneve_sections).value();
		REQUIRE(config.dataplane.ports.size() == 2);
		CHECK(config.dataplane.ports[1].interface == "nw-geneve");
		CHECK(config.dataplane.ports[1].side == NW_SIDE_INSIDE);
		CHECK(config.dataplane.ports[1].mode == dataplane::PortMode::generic);
		REQUIRE(config.dataplane.host_services.size() == 1);
		CHECK(format_host_service(config.dataplane.host_services[0]) ==
		      "{proto: udp, port: 6081, side: outside, sources: [10.0.0.0/24]}");
		CHECK(config.policy.internal == config.of<GeneveConfig>().clients);
	}
}

TEST_CASE("networks that overlap, open too much or cannot be translated are refused with the reason")
{
	const std::pair<const char *, const char *> cases[] = {
		{"clients: [10.0.1.0/24]", "sources is missing"},
		{"sources: [10.0.0.0/24]", "clients is missing"},
		{"sources: [0.0.0.0/0], clients: [10.0.1.0/24]", "the whole internet"},
		{"sources: [10.0.0.0/24], clients: [0.0.0.0/0]", "the whole internet"},
		{"sources: ['2001:db8::/32'], clients: [10.0.1.0/24]", "over IPv4"},
		{"sources: [10.0.0.0/24], clients: ['2001:db8::/32']", "only with NAT"},
		{"sources: [10.0.0.0/24], clients: [10.1.0.0/16, 10.1.2.0/24]", "overlaps 10.1.0.0/16"},
		{"sources: [10.0.0.0/24], clients: [10.1.2.0/24, 10.1.0.0/16]", "overlaps 10.1.2.0/24"},
		{"clients: [10.0.1.0/24], sources: [10.0.0.0/16]", "could forge tunnel packets"},
		{"sources: [10.0.0.0/24], clients: [10.0.1.0/24], interface: eth9", "dataplane.ports"},
		{"sources: [10.0.0.0/24], client: [10.0.1.0/24]", "client"},
		{"sources: [10.0.0.0/24], clients: [10.0.0.0/16]", "accepted"},
	};
	for (const auto &[keys, reason] : cases) {
		const std::string refusal = refusal_of(yaml_with(keys));
		CHECK_MESSAGE(refusal.contains(reason), refusal);
	}
}

TEST_CASE("every form without NAT is refused")
{
	for (const std::string &dataplane :
	     {text(usual_ports, ", snat: none"), text(usual_ports, ", nat: {exempt: [192.168.0.0/16]}"),
	      text("ports: [{interface: a, side: outside}, {interface: b, side: outside, snat: none}]")}) {
		const std::string refusal = refusal_of(yaml_with(usual_keys, dataplane));
		CHECK_MESSAGE(refusal.contains("works only with NAT"), refusal);
	}
}

TEST_CASE("the endpoint is found in any place among the options, but not in another option's data")
{
	using Read = std::pair<nw_geneve_outcome, __u64>;
	CHECK(read(header_with({0x01080102, 1, 2, 0x01080301, 9})) == Read{NW_GENEVE_received, 0x100000002});
	CHECK(read(header_with({0x01080209, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0x01080102, 0, 7})) ==
	      Read{NW_GENEVE_received, 7});
	CHECK(read(header_with({0x01080203, 0x01080102, 1, 2})) == Read{NW_GENEVE_received, 0});
	CHECK(read(header_with({})) == Read{NW_GENEVE_received, 0});
}

TEST_CASE("a header that a reply could not repeat, or that must not be ignored, is refused")
{
	CHECK(read(header_with({0x01080102, 1})).first == NW_GENEVE_dropped_malformed);
	CHECK(read(header_with({0x01088100})).first == NW_GENEVE_dropped_unsupported);
	CHECK(read(header_with(std::vector<std::uint32_t>(14))).first == NW_GENEVE_dropped_unsupported);
	nw_geneve_header version = header_with({}), control = version, fragment = version;
	version.version_and_words = 0x40;
	control.flags = NW_GENEVE_CONTROL;
	fragment.ip.fragment_be = NW_BE16(NW_FRAGMENT_MORE);
	for (const nw_geneve_header &header : {version, control, fragment})
		CHECK(read(header).first == NW_GENEVE_dropped_unsupported);
}

TEST_CASE("each kind of drop has a warning, which ends after five minutes")
{
	for (std::size_t outcome = NW_GENEVE_dropped_malformed; outcome < NW_GENEVE_OUTCOME_COUNT;
	     outcome++) {
		geneve::Counters counters{};
		CHECK(geneve::describe_recent_drops(counters, 1s).empty());
		counters[outcome].last.time_ns = 1'000'000'000;
		CHECK(!geneve::describe_recent_drops(counters, 300s).empty());
		CHECK(geneve::describe_recent_drops(counters, 301s).empty());
	}
}

} // namespace neuwerk::daemon
