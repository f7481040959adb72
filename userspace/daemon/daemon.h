// Starts the components, reports the progress to systemd, and stops them at SIGTERM.
#pragma once

#include "controller/component/registry.h"
#include "daemon/components.h"

#include <thread>

namespace neuwerk::daemon {

class Daemon {
public:
	// The references outlive the daemon.
	Daemon(const std::string &config_path, const Config &config, Enforcer &enforcer,
	       StandingPoller &poller, Notify &notify);
	~Daemon();

	// Starts and serves until SIGTERM or SIGINT. It fails only with an error that the operator must fix.
	// The last policy stays active in both cases.
	[[nodiscard]] Result<> run();

	[[nodiscard]] const Registry &registry() const
	{
		return *registry_;
	}
	[[nodiscard]] EventLoop &loop()
	{
		return loop_;
	}

private:
	[[nodiscard]] Result<> start();
	[[nodiscard]] Result<> open_records();
	void attach_programs();
	void notify_systemd();
	void on_stop_signal();
	void stop_now();
	void shut_down();

	SystemFiles files_;
	SystemClock clock_;
	EventLoop loop_;
	std::unique_ptr<Registry> registry_ = std::make_unique<Registry>();
	Context context_;
	CoreComponents core_;
	bool has_started_ = false, is_draining_ = false;
	Result<bool> attached_ = false;
	std::jthread stopping_;
};

} // namespace neuwerk::daemon
