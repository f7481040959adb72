// Defines the interface of a feature of neuwerkd. docs/internals/components.md shows how to add one.
#pragma once

#include "base/result.h"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::api {
struct Route;
struct Services;
} // namespace neuwerk::api
namespace neuwerk::model {
struct Policy;
}
namespace neuwerk::policy {
struct Surroundings;
}

namespace neuwerk::daemon {

class MetricsPage;

// All components finish a phase before any starts the next. A failure after `enforce` does not affect
// packets.
enum class Phase {
	restore,  // Load saved blocks and grants.
	enforce,  // Publish the last policy, serve DNS and run the poller.
	records,  // Open the store. neuwerkd retries this phase.
	connect,  // Use the store, and join the fabrics.
	catch_up, // Receive what other nodes committed while this one was down.
	serve,    // Start periodic work, and open the API.
};

// One check of /ready.
struct Check {
	std::string name;
	bool ok;
	std::string detail;                              // for an operator
	bool gating = true;                              // false: shown, but /ready does not depend on it
	bool is_warning = false;                         // ok, but the operator should read the detail
	std::optional<std::size_t> losses_survived = {}; // the failure tolerance, in the check `cluster`
};
using Checks = std::vector<Check>;

// Replaces the check of the same name, or appends it.
void set_check(Checks &checks, Check check);

// A generation that is in the inactive bank and is about to become active.
struct PolicySwap {
	const model::Policy *policy; // nullptr: an edit that changes no hostname rule
	const policy::Surroundings &compile_context;
	std::uint32_t generation;
};

// A file of the support archive.
struct SupportFile {
	std::string path;
	std::function<Result<std::string>()> read;
};

template <typename... Components>
struct Needs {};

// The constructor takes the Context and then one reference for each of the Dependencies. It must do no I/O.
// A component with config keys also has `static const ConfigSection config_section`
// (controller/config/section.h).
class Component {
public:
	using Dependencies = Needs<>;

	Component() = default;
	Component(const Component &) = delete;
	Component &operator=(const Component &) = delete;
	virtual ~Component() = default;

	// Runs on the control thread, once for each phase. A phase that failed may be started again.
	[[nodiscard]] virtual Result<> start(Phase)
	{
		return {};
	}
	// Runs on the control thread at SIGTERM, while the listeners are still open.
	virtual void drain() {}
	// Runs once, on any thread, also after an incomplete start. It ends the work that needs earlier
	// components. Its timers and its other functions may still run afterwards.
	virtual void stop() {}

	// Runs once for each listener. Every node has the same routes, whatever its role.
	virtual void add_routes(std::vector<api::Route> &, api::Services &) {}
	// Runs on the control thread, at any time after the phase `restore`.
	virtual void add_checks(Checks &) const {}
	// Runs on any thread, at any time after the phase `restore`.
	virtual void add_metrics(MetricsPage &) const {}
	// Runs on a worker thread of the API.
	virtual void add_support_files(std::vector<SupportFile> &) {}

	// Prepares for the new generation and calls `activate` once. To refuse the swap, return an error
	// without calling it. If `activate` fails, undo the preparation and return its error.
	[[nodiscard]] virtual Result<> swap_policy(const PolicySwap &,
						   const std::function<Result<>()> &activate)
	{
		return activate();
	}
};

} // namespace neuwerk::daemon
