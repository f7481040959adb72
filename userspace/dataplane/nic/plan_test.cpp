// Plans ports on cards that behave as their drivers do in Linux 6.1 and 6.12.
#include "dataplane/nic/plan.h"

#include <doctest/doctest.h>

using namespace neuwerk::dataplane;

namespace {

using Changes = std::vector<NicSetting>;
constexpr XdpFeatures single_buffer{.redirects = true};
constexpr XdpFeatures multi_buffer{.redirects = true, .receives_multi_buffer = true};

// The inside port has the card under test, and the outside port a card that needs nothing.
struct TwoPorts {
	Nic card{.name = "in", .index = 2, .mtu_bytes = 1500};
	Nic other{.name = "out", .index = 3, .mtu_bytes = 1500};

	[[nodiscard]] Plan plan(PortMode mode = PortMode::automatic) const
	{
		const PortSpec ports[] = {{"in", NW_SIDE_INSIDE, mode}, {"out", NW_SIDE_OUTSIDE, mode}};
		const std::optional<Nic> nics[] = {card, other};
		return plan_ports(ports, nics);
	}
};

} // namespace

TEST_CASE_FIXTURE(TwoPorts, "an ordinary card runs natively without LRO and VLAN offload")
{
	CHECK(plan().ports[0].changes.empty());
	card.lro = card.vlan = card.service_vlan = card.hardware_gro = Offload::on;
	CHECK_FALSE(plan().is_generic);
	CHECK(plan().ports[0].changes == Changes{{"in", "rx-lro", "off"},
						 {"in", "rx-vlan-hw-parse", "off"},
						 {"in", "rx-vlan-stag-hw-parse", "off"}});
	CHECK(plan(PortMode::generic).ports[0].changes == Changes{{"in", "rx-lro", "off"}});
}

TEST_CASE_FIXTURE(TwoPorts, "a card that hides something from XDP makes all ports generic")
{
	std::string reason;
	SUBCASE("hv_netvsc, mana, ixgbevf")
	{
		card.vlan = Offload::fixed_on;
		reason = "always removes VLAN tags, so XDP cannot see them";
	}
	SUBCASE("virtio with fixed offloads")
	{
		card.hardware_gro = Offload::fixed_on;
		reason = "always merges received packets";
	}
	SUBCASE("a bond")
	{
		card.is_stacked = true;
		reason = "receives through other interfaces";
	}
	SUBCASE("e1000e")
	{
		card.xdp = XdpFeatures{};
		reason = "has a driver without native XDP";
	}
	SUBCASE("e1000e before Linux 6.3")
	{
		card.native_failure = "no";
		reason = "failed in native mode: no";
	}
	other.vlan = Offload::on;
	for (const PortMode mode : {PortMode::automatic, PortMode::native}) {
		const Plan made = plan(mode);
		CHECK(made.is_generic);
		CHECK(made.overrides_native == (mode == PortMode::native));
		CHECK(made.reason == "in " + reason);
		CHECK((made.ports[0].problem.empty() && made.ports[1].changes.empty()));
	}
}

TEST_CASE_FIXTURE(TwoPorts, "an interface without Ethernet is left as it is")
{
	other.is_ethernet = false;
	other.lro = Offload::on;
	CHECK(plan().ports[0].problem.empty());
	CHECK(plan().ports[1].problem ==
	      "interface out: a data port must be an Ethernet, WireGuard, tun or PPP interface");
	CHECK(plan().ports[1].changes.empty());
}

TEST_CASE_FIXTURE(TwoPorts, "ENA and gVNIC keep half of their queues for XDP")
{
	card.driver = "ena";
	card.xdp = XdpFeatures{}; // until the queues are halved
	card.channels = card.channels_max = {.combined = 8};
	other.driver = "gve";
	other.channels = {.rx = 8, .tx = 6};
	other.channels_max = {.rx = 8, .tx = 8};
	CHECK(plan().ports[0].changes == Changes{{"in", "channels", "0 0 4"}});
	CHECK(plan().ports[1].changes == Changes{{"out", "channels", "4 4 0"}});
	CHECK(plan(PortMode::generic).ports[0].changes.empty());
	card.channels.combined = 2;
	CHECK(plan().ports[0].changes.empty());
}

TEST_CASE_FIXTURE(TwoPorts, "a port gets no more queues than the poller serves")
{
	card.channels = {.combined = 96};
	other.channels = {.rx = 31, .tx = 40};
	CHECK(plan().ports[0].changes == Changes{{"in", "channels", "0 0 64"}});
	CHECK(plan().ports[1].changes.empty());
	other.channels.rx = 32;
	CHECK(plan().ports[1].changes == Changes{{"out", "channels", "16 40 0"}});
}

TEST_CASE_FIXTURE(TwoPorts, "a jumbo MTU uses multi-buffer XDP, or generic mode, or is lowered")
{
	card.mtu_bytes = 9001;
	card.xdp = multi_buffer;
	CHECK((plan().ports[0].is_multi_buffer && !plan().ports[1].is_multi_buffer && !plan().is_generic));
	CHECK(plan().ports[0].changes.empty());

	card.xdp = single_buffer;
	CHECK(plan().reason == "in has MTU 9001, and its driver has no multi-buffer XDP");
	CHECK((plan().is_generic && plan().ports[0].changes.empty()));
	const PortPlan lowered = plan(PortMode::native).ports[0];
	CHECK(lowered.changes == Changes{{"in", "mtu", "1500"}});
	CHECK(lowered.mtu_warning.starts_with("interface in: neuwerkd lowers the MTU from 9001 to 1500"));

	card.mtu_bytes = 65535;
	CHECK(plan().ports[0].changes == Changes{{"in", "mtu", "9216"}});
	card.mtu_bytes = NW_XSK_MTU_MAX_BYTES;
	CHECK((!plan().is_generic && plan().ports[0].changes.empty()));
}

TEST_CASE_FIXTURE(TwoPorts, "on a veth or below a shaper, auto mode is generic and native mode warns")
{
	CHECK(plan(PortMode::native).ports[0].native_warning.empty());
	std::string cause;
	SUBCASE("veth")
	{
		card.driver = cause = "veth";
		card.xdp = multi_buffer;
		card.xdp->transmits = true;
	}
	SUBCASE("shaper")
	{
		card.shaper = cause = "cake";
	}
	CHECK(plan().is_generic);
	CHECK(plan().reason.contains(cause));
	CHECK(plan().ports[0].native_warning.empty());
	CHECK_FALSE(plan(PortMode::native).is_generic);
	CHECK(plan(PortMode::native).ports[0].native_warning.contains(cause));
}

TEST_CASE_FIXTURE(TwoPorts, "auto mode keeps the merged packets of a virtio hypervisor")
{
	card.driver = "virtio_net";
	CHECK_FALSE(plan().is_generic);
	card.hardware_gro = Offload::on;
	CHECK(plan().reason.starts_with("in receives merged packets from its hypervisor"));
	CHECK_FALSE(plan(PortMode::native).is_generic);
}

TEST_CASE_FIXTURE(TwoPorts, "LRO is turned off below a stacked interface")
{
	card.is_stacked = true;
	card.lower_with_lro = {"eth0", "eth1"};
	CHECK(plan().ports[0].changes == Changes{{"eth0", "rx-lro", "off"}, {"eth1", "rx-lro", "off"}});
}

TEST_CASE_FIXTURE(TwoPorts,
		  "a driver that transmits no redirected frames is noticed only while its link is up")
{
	card.xdp = multi_buffer;
	CHECK(transmit_obstacle(card, false).empty());
	card.is_running = true;
	CHECK_FALSE(transmit_obstacle(card, false).empty());
	card.xdp = XdpFeatures{.transmits = true};
	CHECK(transmit_obstacle(card, false).empty());
	CHECK_FALSE(transmit_obstacle(card, true).empty());
}
