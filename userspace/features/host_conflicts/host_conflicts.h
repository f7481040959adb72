// Reports the conflicts with other software on this host in the log and in the check `host`.
#pragma once

#include "base/loop_thread.h"
#include "controller/component/context.h"
#include "controller/host/host_watch.h"

namespace neuwerk::daemon {

class ServicePlane;

class HostConflicts final : public Component {
public:
	using Dependencies = Needs<ServicePlane>;
	HostConflicts(Context &context, ServicePlane &service_plane);

	[[nodiscard]] Result<> start(Phase phase) override;
	void stop() override;
	void add_checks(Checks &checks) const override;
	[[nodiscard]] Result<> swap_policy(const PolicySwap &swap,
					   const std::function<Result<>()> &activate) override;

private:
	// A firewall appears to block the proxy. The counters are from the time of that finding.
	struct Suspicion {
		std::string warning;
		std::uint64_t passed_packets, served_count;
	};

	void survey();
	void report(std::vector<std::string> &reported, std::vector<std::string> found);
	void suspect(std::string warning);
	[[nodiscard]] std::uint64_t passed_packets() const;

	Context &context_;
	ServicePlane &service_plane_;
	std::atomic<bool> terminates_ = false;
	std::optional<Suspicion> suspicion_; // Only the control thread uses it.
	HostWatch address_watch_, firewall_watch_;
	mutable std::mutex mutex_; // for both lists
	std::vector<std::string> conflicts_, duplicates_;
	LoopThread thread_;
};

} // namespace neuwerk::daemon
