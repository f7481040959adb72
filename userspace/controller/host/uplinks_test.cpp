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

TEST_CASE("a wrong key snat or exempt is refused with its cause")
{
	const struct {
		const char *second, *dataplane, *cause;
	} cases[] = {{"snat: none", "", "see dataplane.nat.exempt"},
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
		CHECK_MESSAGE(said.find(each.cause) != std::string::npos, said);
	}
}
