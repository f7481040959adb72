// Runs the policy controller as a component, and reloads the policy at SIGHUP.
#pragma once

#include "controller/component/context.h"
#include "controller/policy/policies.h"
#include "controller/policy/policy_records.h"

namespace neuwerk::daemon {

// How often deadlines, retries and replicated settings are checked.
inline constexpr Duration control_period = std::chrono::milliseconds(200);

class PolicyComponent final : public Component {
public:
	explicit PolicyComponent(Context &context);

	Result<> start(Phase phase) override;
	void stop() override;
	void add_checks(Checks &checks) const override;
	void add_support_files(std::vector<SupportFile> &files) override;

	// From here on the store decides the policy. `leads` says whether this node may start a write.
	[[nodiscard]] Result<> open_records(state::Store &store, std::function<bool()> leads);
	// Reads config.yaml and policy.file again. Do not call it on the control thread.
	[[nodiscard]] Result<PolicyWritten> reload();
	// `hook` runs after each successful reload. Call this before the start.
	void on_reload(std::function<void()> hook);
	// `warning` runs after those hooks. Unless its result is empty, the log and the answer include it.
	void add_reload_warning(std::function<std::string()> warning);
	// `keeps` decides whether a reload leaves policy.file unapplied. Call this before the start.
	void guard_reloads(PolicyController::KeepsRevision keeps);

	[[nodiscard]] PolicyController &controller() // for the control thread
	{
		return controller_;
	}
	[[nodiscard]] Policies &policies() // for all other threads
	{
		return policies_;
	}
	[[nodiscard]] Generations &generations()
	{
		return generations_;
	}

private:
	[[nodiscard]] Result<PolicyWritten> reload_on_writer();

	Context &context_;
	std::function<bool()> leads_ = [] { return true; };
	std::vector<std::function<void()>> reload_hooks_;
	std::vector<std::function<std::string()>> reload_warnings_;
	PolicyController::KeepsRevision keeps_revision_;
	Generations generations_;
	PolicyFileCache cache_;
	std::optional<PolicyRecords> records_;
	PolicyController controller_;
	Policies policies_;
};

} // namespace neuwerk::daemon
