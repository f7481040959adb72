// Tests which uplink may send from which external address.
#include "controller/host/uplinks.h"

#include "base/text.h"
#include "controller/policy/fake_test_parts.h"

#include <doctest/doctest.h>

using namespace neuwerk;
using namespace neuwerk::daemon;

namespace {

std::string uplinks_file(const std::string &second, const std::string &dataplane = "")
{
	return text("version: 1\ndataplane: {ports: [{interface: in0, side: inside}, {interface: out0, side: "
		    "outside}, ",
		    "{interface: out1, side: outside, ", second, "}], ", dataplane, "}\n");
}

Facts two_uplinks()
{
	Facts facts = two_ports();
	facts.push_back(facts[1]);
	facts[2].interface = "out1";
	facts[2].index++;
	facts[2].addresses = {{ipv4(0xc0000201), 24, true}};
	return facts;
}

// The addresses of both uplinks, with a bar after each.
std::string carried(const std::string &file, const Facts &facts = two_uplinks())
{
	const auto settings = settings_of(parse_config(file).value().dataplane, facts).value();
	std::string all;
	for (const std::size_t port : {1, 2}) {
		for (std::size_t i = 0; i < settings.external.size(); i++)
			if (!(settings.foreign_externals[port] >> i & 1))
				all += format_address(settings.external[i]) + ' ';
		all += '|';
	}
	return all;
}

} // namespace

TEST_CASE("each uplink has the addresses of its key snat")
{
	CHECK(carried(uplinks_file("")) == "203.0.113.1 |192.0.2.1 |");
	CHECK(carried(uplinks_file("snat: shared")) == "203.0.113.1 |203.0.113.1 |");
	CHECK(carried(uplinks_file("", "snat: 1.0.0.1")) == "1.0.0.1 |1.0.0.1 |");
	CHECK(carried(uplinks_file("snat: AUTO", "snat: 1.0.0.1")) == "1.0.0.1 |192.0.2.1 |");
	const std::string listed =
		uplinks_file("snat: [2.0.0.1, 2.0.0.2]", "nat: {groups: {mail: [1.0.0.5, 2.0.0.2]}}");
	CHECK(carried(listed) == "203.0.113.1 1.0.0.5 |2.0.0.1 2.0.0.2 |");
	CHECK(carried(explain_config(listed).value()) == carried(listed));
}

TEST_CASE("an uplink without an address borrows none, unless it is unnumbered")
{
	Facts facts = two_uplinks();
	const DataplaneConfig config = parse_config(uplinks_file("")).value().dataplane;
	facts[2].addresses.clear();
	CHECK(carried(uplinks_file(""), facts) == "203.0.113.1 ||");
	CHECK(missing_of(config, facts).empty());
	facts[1].up = false;
	CHECK(missing_of(config, facts) == "interface out0 is down");
	facts[2].is_unnumbered = true;
	CHECK(carried(uplinks_file(""), facts) == "203.0.113.1 |203.0.113.1 |");
}

TEST_CASE("an uplink without NAT has no external address")
{
	const std::string file = uplinks_file("snat: None");
	CHECK(carried(file) == "203.0.113.1 ||");
	const auto settings =
		settings_of(parse_config(explain_config(file).value()).value().dataplane, two_uplinks())
			.value();
	CHECK((!settings.is_untranslated[1] && settings.is_untranslated[2]));
}

TEST_CASE("snat: auto has the first address of each network, and that of the gateway's comes first")
{
	Facts facts = two_uplinks();
	facts[1].gateway = ipv4(0xcb007109);
	facts[1].addresses = {{ipv4(0xc0a86402), 24, true},
			      {ipv4(0xa9fe0001), 16, false},
			      {ipv4(0xcb007101), 24, true},
			      {ipv4(0xcb007102), 28, true},
			      {ipv4(0x01000001), 32, true}};
	CHECK(carried(uplinks_file(""), facts) == "203.0.113.1 192.168.100.2 |192.0.2.1 |");
	CHECK(settings_of(parse_config(uplinks_file("")).value().dataplane, facts)
		      .value()
		      .externals_by_next_hop == 0b101);
	CHECK(carried(uplinks_file("snat: auto", "snat: 2.0.0.1"), facts) == "2.0.0.1 |192.0.2.1 |");
	facts[1].addresses.push_back({ipv4(0x64400002), 32, true, ipv4(0x64400001)});
	facts[1].gateway = ipv4(0x64400001);
	CHECK(carried(uplinks_file(""), facts) == "100.64.0.2 192.168.100.2 203.0.113.1 |192.0.2.1 |");
	for (std::uint32_t network = 1; network < 20; network++)
		facts[2].addresses.push_back({ipv4(0x05000001 + (network << 8)), 24, true});
	CHECK(settings_of(parse_config(uplinks_file("")).value().dataplane, facts).value().external.size() ==
	      NW_EXTERNAL_LIMIT);
}

TEST_CASE("a wrong key snat or exempt is refused with its cause")
{
	const struct {
		const char *second, *dataplane, *cause;
	} cases[] = {{"snat: nome", "", "is not auto, shared, none or an IPv4 address"},
		     {"snat: [none, 1.0.0.1]", "", "only addresses"},
		     {"snat: []", "", "at least one"},
		     {"snat: [auto, 1.0.0.1]", "", "only addresses"},
		     {"snat: auto", "snat: none", "port out1 has a key snat"},
		     {"snat: 1.0.0.1", "snat: 1.0.0.1", "listed for two uplinks"},
		     {"snat: [1.0.0.1, 1.0.0.2, 1.0.0.3, 1.0.0.4, 1.0.0.5, 1.0.0.6, 1.0.0.7, 1.0.0.8]", "",
		      "the limit is 8"},
		     {"}, {interface: in1, side: inside, snat: auto", "", "only an outside port"},
		     {"", "nat: {exempt: ['fd00::/8']}", "dataplane.nat.exempt"}};
	for (const auto &each : cases) {
		const auto config = parse_config(uplinks_file(each.second, each.dataplane));
		const std::string said = config ? "accepted" : config.error().what;
		CHECK_MESSAGE(said.contains(each.cause), said);
	}
}
