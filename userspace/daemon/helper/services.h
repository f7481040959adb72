// Answers the requests of base/helper/requests.h. It trusts root's configuration, and no argument.
#pragma once

#include "controller/host/host.h"
#include "controller/supervision/poller_process.h"
#include "controller/supervision/run_command.h"
#include "daemon/helper/daemon_files.h"
#include "daemon/helper/file_access.h"
#include "daemon/helper/helper_process.h"
#include "dataplane/publish/loader.h"
#include "features/dns/redirect.h"
#include "features/geneve/programs.h"
#include "proxy/steering/steering.h"

namespace neuwerk::daemon {

[[nodiscard]] std::unexpected<Error> refuse_request(std::string_view what);

// It is safe from every thread.
class HelperServices {
public:
	HelperServices(const ConfigSource &source, const Config &config, const Account &account, int socket);

	void reply_to(const helper::Request &request, int reply_socket);

private:
	// services.cpp
	template <typename Request>
	helper::ResultOf<Request> dispatch(const Request &request);
	Result<> answer(const helper::Restart &) const;
	Result<helper::OpenedFile> answer(const helper::OpenFile &request);
	Result<int> answer(const helper::ChangeFile &request);
	Result<> answer(const helper::BindApiSocket &request) const;
	static Result<> answer(const helper::EnlargeDnsBuffer &request);
	static Result<> answer(const helper::WatchFirewall &request);
	Result<Fd> answer(const helper::OpenPins &) const;
	static Result<Fd> answer(const helper::OpenRcuSwitch &);

	// host_services.cpp
	Result<> answer(const helper::PrepareHost &);
	Result<> answer(const helper::CheckLockout &);
	Result<> answer(const helper::OpenDatapath &);
	Result<> answer(const helper::UndoFirstStart &);
	Result<> answer(const helper::RepairSettings &);
	Result<> answer(const helper::PreparePort &request);
	Result<> answer(const helper::RemoveAdvertisedRoutes &request) const;
	Result<> answer(const helper::RepairRoutingRules &) const;
	Result<> answer(const helper::CloseForwarding &) const;
	Result<> answer(const helper::AskNeighbour &request) const;
	Result<> answer(const helper::ChangeAddress &request) const;
	Result<> answer(const helper::KeepBalancerAddresses &);
	Result<> answer(const helper::RoutePublicSource &request) const;
	Result<> answer(const helper::SetUpTunnel &);
	Result<> answer(const helper::InstallSteering &);
	Result<> answer(const helper::RemoveSteering &);
	Result<> answer(const helper::LimitTimeWait &);
	[[nodiscard]] Result<> require_ports() const;
	[[nodiscard]] bool is_data_port(std::uint32_t ifindex) const;

	// program_services.cpp
	Result<std::string> answer(const helper::IdentifyBinary &request) const;
	Result<std::string> answer(const helper::IdentifyLibraries &request) const;
	Result<pid_t> answer(const helper::StartProgram &request);
	Result<std::optional<std::string>> answer(const helper::ReapProgram &request);
	Result<> answer(const helper::StopProgram &request);
	Result<> answer(const helper::StartStandby &);
	Result<bool> answer(const helper::IsStandbyStarting &);
	Result<> answer(const helper::KeepDnsRedirect &request);
	Result<> answer(const helper::RemoveDnsRedirect &) const;
	Result<CommandOutput> answer(const helper::RunCommand &request) const;
	[[nodiscard]] Result<std::string> binary_of(helper::Program program) const;

	const Config &config_;
	const Account account_;
	const int socket_;
	const bool had_served_; // at the start
	FileAccess file_access_;
	DaemonFiles files_{account_};
	RedirectTable redirect_;
	std::atomic<dataplane::Loader *> loader_ = nullptr; // It lives until the process exits.

	std::mutex host_mutex_; // for host-before, OpenDatapath and the tunnel
	bool is_datapath_claimed_ = false;
	std::optional<geneve::Programs> tunnel_programs_;
	std::mutex steering_mutex_;
	std::optional<steering::Steering> steering_;
	std::mutex programs_mutex_;
	PollerProcess poller_;
	bool has_standby_ = false;
	std::set<pid_t> children_; // that are not reaped yet
};

} // namespace neuwerk::daemon
