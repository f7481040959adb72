// Reads the properties of an interface that only netlink reports.
#pragma once

#include "dataplane/nic/nic.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::dataplane {

// Returns nothing before Linux 6.3.
[[nodiscard]] std::optional<XdpFeatures> xdp_features(std::uint32_t index);

// The interfaces through which this one receives, directly or not: members of a bridge or bond, the card
// below a VLAN or macvlan. Not for a veth, which names its peer as its lower interface.
[[nodiscard]] std::vector<std::string> lower_interfaces(std::uint32_t index);

[[nodiscard]] std::optional<Vlan> vlan_of(const std::string &interface);

// Returns the kind of a qdisc that limits the egress rate, or an empty string.
[[nodiscard]] std::string shaper_of(std::uint32_t index);

struct TcFilter {
	bool is_ingress;
	std::uint16_t priority;
	bool is_bpf_for_all_protocols;
	std::uint32_t handle; // 0: the entry describes a priority, not a filter
};
// In the order in which the filters run.
[[nodiscard]] std::vector<TcFilter> tc_filters(std::uint32_t index);

} // namespace neuwerk::dataplane
