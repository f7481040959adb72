// Reports the conflicts with other software on this host in the log and in the check `host`.
#pragma once

#include "base/loop_thread.h"
#include "controller/component/context.h"

namespace neuwerk::daemon {

class HostConflicts final : public Component {
public:
	static constexpr Duration survey_period = std::chrono::seconds(30);

	explicit HostConflicts(Context &context);

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_checks(Checks &checks) const override;
	[[nodiscard]] Result<> swap_policy(const PolicySwap &swap,
					   const std::function<Result<>()> &activate) override;

private:
	void survey();

	const Config &config_;
	std::atomic<bool> terminates_ = false;
	mutable std::mutex mutex_; // for warnings_
	std::vector<std::string> warnings_;
	LoopThread thread_;
};

} // namespace neuwerk::daemon
