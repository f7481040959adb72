// What the API asks of a control plane about its data planes; daemon/fleet/ answers. Every call is safe from
// every thread and may block. Answers are JSON unless a line says otherwise.
#pragma once

#include "api/handling/policy_control.h"
#include "state/session.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::api {

inline constexpr const char *ask_the_control_plane = "config changes must go through control plane";
// What members ask each other.
inline constexpr const char *own_fleet_path = "/api/v1/cluster/fleet";

struct RolloutWish {
	std::vector<std::string> canaries;
	std::vector<std::uint32_t> waves;
	std::optional<std::uint32_t> soak_s, timeout_s, max_failures, max_denied_percent; // nullopt: default
};

enum class Directive { drain, revoke };

class ControlPlane {
public:
	virtual ~ControlPlane() = default;

	[[nodiscard]] virtual Result<std::string> nodes() = 0;    // of all members that answer
	[[nodiscard]] virtual std::string own_fleet() = 0;        // a Fleet of distribution.proto
	[[nodiscard]] virtual Result<std::string> document() = 0; // YAML, as data planes get it
	[[nodiscard]] virtual Result<std::string> hash() = 0;
	[[nodiscard]] virtual Result<std::string> progress() = 0;

	// The rest on the leader. Makes `write` one that reaches the fleet in stages.
	[[nodiscard]] virtual Result<> stage(const RolloutWish &wish, PolicyWrite &write) = 0;
	// To the revision before the one that stands.
	[[nodiscard]] virtual Result<PolicyWritten> take_back(const std::string &author,
							      const std::string &request) = 0;
	// Data planes that are ahead of the records take what stands.
	[[nodiscard]] virtual Result<> overrule(state::Session &session) = 0;
	[[nodiscard]] virtual Result<> direct(state::Session &session, Directive directive,
					      const std::string &node_id, bool holds) = 0;
};

} // namespace neuwerk::api
