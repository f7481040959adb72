// Defines what route takeover needs from a cloud. A *resource* is a route or an address that must point at
// the active node.
#pragma once

#include "base/ip.h"
#include "base/result.h"

#include <map>
#include <optional>
#include <vector>

namespace neuwerk::takeover {

struct Resource {
	enum class Kind : std::uint8_t { route, floating_address, elastic_address, command };

	Kind kind;
	std::string name;
};

enum class Location : std::uint8_t {
	unknown,
	here,
	moving,    // This node has claimed it, and the cloud does not show that yet.
	elsewhere, // possibly at the peer
	foreign,   // at something that cannot be the peer, or at nothing
	blackhole, // at an instance that has stopped, or at a deleted gateway
	missing,   // It does not exist, so no node can claim it.
};

struct Observation {
	Location location = Location::unknown;
	std::string target = {}; // such as the id of a network interface; empty if the cloud does not name it
};

struct CloudError {
	std::string what;
	std::string code; // one word, for a label of a metric
	bool is_transient = false;
};
template <typename T = void>
using CloudResult = std::expected<T, CloudError>;

// The state of this node's ports. MAC addresses are in lower case, with colons.
struct HostPorts {
	std::string inside_mac = {}, outside_mac = {};
	std::map<Address, std::string> floating_macs = {};
	Address snat_address = {};
	bool is_snat_primary = false; // It is the first address of its port.
};

struct ResourceCheck {
	CloudResult<Observation> observation;
	std::optional<CloudResult<>> dry_run = {}; // nullopt: none was made
};

struct CloudCheck {
	std::vector<ResourceCheck> resources;      // in the order of Cloud::resources()
	std::vector<std::string> own_targets = {}; // the values of Observation::target that mean this node
};

// Every call may block for its timeout. A check and a claim can run at the same time.
class Cloud {
public:
	virtual ~Cloud() = default;

	[[nodiscard]] virtual std::vector<Resource> resources() const = 0;
	// It changes nothing.
	[[nodiscard]] virtual CloudCheck check(const HostPorts &ports, bool with_dry_run) = 0;
	// Returns the new target of each of these resources.
	[[nodiscard]] virtual std::vector<CloudResult<std::string>>
	claim(const HostPorts &ports, const std::vector<std::size_t> &indexes) = 0;
};

} // namespace neuwerk::takeover
