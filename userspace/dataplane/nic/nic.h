// Reads the properties of a network interface, and changes its offloads, queues and MTU.
#pragma once

#include "base/result.h"
#include "dataplane/corridor.h"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::dataplane {

// Values of NicSetting::name. They are stored in the file host-before.
inline constexpr const char *setting_mtu = "mtu", *setting_channels = "channels", *setting_lro = "rx-lro",
			    *setting_vlan = "rx-vlan-hw-parse",
			    *setting_service_vlan = "rx-vlan-stag-hw-parse",
			    *setting_hardware_gro = "rx-gro-hw", *setting_gro_size = "gro_max_size",
			    *setting_gro_ipv4_size = "gro_ipv4_max_size";

enum class Offload : std::uint8_t { off, on, fixed_on };

// Queue counts, as `ethtool -l` shows them.
struct Channels {
	std::uint32_t rx = 0, tx = 0, combined = 0;

	[[nodiscard]] std::string value() const; // for NicSetting
	bool operator==(const Channels &) const = default;
};

// What a driver offers in native mode. The last two may be false until a program is attached.
struct XdpFeatures {
	bool redirects = false, receives_multi_buffer = false;
	bool transmits = false, transmits_multi_buffer = false;
};

struct Vlan {
	std::uint32_t parent_index;
	std::uint16_t id;
};

struct Nic {
	std::string name;
	std::uint32_t index = 0;
	std::uint32_t mtu_bytes = 0; // layer 3
	std::array<std::uint8_t, 6> mac = {};
	bool is_ethernet = true;
	bool is_running = false;
	std::string driver = {};
	Offload lro = Offload::off, hardware_gro = Offload::off;
	Offload vlan = Offload::off, service_vlan = Offload::off; // the card removes 802.1Q or 802.1ad tags
	Channels channels = {}, channels_max = {};                // all 0: the driver does not say
	std::optional<XdpFeatures> xdp = {};                      // empty before Linux 6.3
	// The interface receives through others, as a bond, bridge, VLAN or macvlan does.
	bool is_stacked = false;
	std::vector<std::string> lower = {}; // those others
	std::vector<std::string> lower_with_lro =
		{};                      // those of them on which LRO is on and can be turned off
	std::string native_failure = {}; // why an earlier attempt at native mode failed
	std::string shaper = {};         // the kind of a qdisc that limits the rate, such as "tbf"
	bool is_layer3 = false;          // WireGuard, tun or PPP
	std::optional<Vlan> vlan_of = {};
};

// Returns nothing if the interface does not exist. The driver, `xdp` and the stacking are expensive to
// read, so they are copied from `known` if that is the same device with the same MTU.
[[nodiscard]] std::optional<Nic> inspect_nic(const std::string &name, const std::optional<Nic> &known = {});

// Returns the changes that lower GRO limits above 64 KiB (BIG TCP), on the interface and below it. Generic
// mode needs them, because the pipeline reads the length of a merged packet from its IP header.
[[nodiscard]] std::vector<NicSetting> big_tcp_changes(const Nic &nic);

[[nodiscard]] Result<std::string> read_setting(const std::string &interface, const std::string &name);
// Fails with not_found if the interface is missing. Fails also if the driver keeps the old value.
[[nodiscard]] Result<> write_setting(const NicSetting &setting);

// Returns whether packets with partial checksums can arrive, from this host or from a virtual machine on the
// same hypervisor. A physical link never delivers them.
[[nodiscard]] bool receives_partial_checksums(const Nic &nic);

} // namespace neuwerk::dataplane
