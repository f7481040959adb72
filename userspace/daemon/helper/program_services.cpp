// Answers the requests that start and stop programs. Every command line comes from the configuration.
#include "daemon/helper/services.h"

#include "base/text.h"
#include "controller/diagnosis/sysdump.h"
#include "controller/supervision/program_files.h"
#include "features/dns/dns_config.h"
#include "features/host_conflicts/survey.h"
#include "features/service_plane/proxy_launch.h"
#include "features/takeover/command_cloud.h"
#include "features/takeover/takeover_config.h"

#include <csignal>

namespace neuwerk::daemon {

namespace {

using helper::Program;

constexpr std::size_t child_limit_count = 8, tag_limit_bytes = 1024;
constexpr std::size_t process_name_limit_bytes = 15; // of the kernel

// The daemon can replace the socket that tells the pid, so the name of the process must fit too.
bool is_named_like(pid_t pid, Program program, const std::string &binary)
{
	const std::string name = SystemFiles().read(text("/proc/", pid, "/comm")).value_or("");
	const auto fits = [&](const std::string &each) {
		return name == each.substr(0, process_name_limit_bytes) + '\n';
	};
	return fits(program == Program::poller ? "neuwerk-dataplane" : "neuwerk-proxy") ||
	       fits(binary.substr(binary.rfind('/') + 1));
}

} // namespace

Result<std::string> HelperServices::binary_of(Program program) const
{
	NW_TRY(require_ports());
	if (program == Program::poller)
		return program_path(config_.dataplane.poller_binary, "neuwerk-dataplane");
	if (program == Program::proxy)
		return proxy_binary_of(config_);
	return refuse_request("a foreign program");
}

Result<std::string> HelperServices::answer(const helper::IdentifyBinary &request) const
{
	return binary_of(request.program).transform(file_identity);
}

Result<std::string> HelperServices::answer(const helper::IdentifyLibraries &request) const
{
	return libraries_identity(NW_TRY(binary_of(request.program)));
}

Result<pid_t> HelperServices::answer(const helper::StartProgram &request)
{
	NW_TRY(binary_of(request.program));
	if (request.tag.size() > tag_limit_bytes ||
	    request.tag.find_first_not_of("0123456789,.:+") != std::string::npos)
		return refuse_request("a foreign argument");
	const std::scoped_lock lock(programs_mutex_);
	if (children_.size() >= child_limit_count)
		return refuse_request("to start more programs");
	const bool is_poller = request.program == Program::poller;
	has_standby_ &= !is_poller;
	const pid_t pid =
		is_poller ? NW_TRY(poller_.launch())
			  : NW_TRY(proxy_process_of(config_,
						    proxy_command_of(config_,
								     NW_TRY(facts_of(config_.dataplane)),
								     request.tag))
					   .launch());
	children_.insert(pid);
	return pid;
}

Result<std::optional<std::string>> HelperServices::answer(const helper::ReapProgram &request)
{
	const std::scoped_lock lock(programs_mutex_);
	if (!children_.contains(request.pid))
		return refuse_request("a foreign process");
	auto end = poller_.reap(request.pid);
	if (end)
		children_.erase(request.pid);
	return end;
}

// A process that an earlier helper has started is known by the socket that it serves.
Result<> HelperServices::answer(const helper::StopProgram &request)
{
	const std::string binary = NW_TRY(binary_of(request.program));
	const auto is_holder = [&] {
		const ActingAs owner(account_);
		return (request.program == Program::poller ? poller_of(config_) : proxy_process_of(config_))
			       .holder() == request.pid;
	};
	const std::scoped_lock lock(programs_mutex_);
	if (!children_.contains(request.pid) &&
	    !(is_holder() && is_named_like(request.pid, request.program, binary)))
		return refuse_request("a foreign process");
	kill(request.pid, request.is_forced ? SIGKILL : SIGTERM);
	return {};
}

Result<> HelperServices::answer(const helper::StartStandby &)
{
	NW_TRY(require_ports());
	const std::scoped_lock lock(programs_mutex_);
	if (!std::exchange(has_standby_, true))
		poller_.launch_standby();
	return {};
}

Result<bool> HelperServices::answer(const helper::IsStandbyStarting &)
{
	const std::scoped_lock lock(programs_mutex_);
	return poller_.is_standby_starting();
}

Result<> HelperServices::answer(const helper::KeepDnsRedirect &request)
{
	if (!config_.of<DnsConfig>().resolvers.redirects_dns)
		return refuse_request("a redirect that is not configured");
	return redirect_.keep(config_, request.listeners);
}

Result<> HelperServices::answer(const helper::RemoveDnsRedirect &) const
{
	return require_ports().transform(RedirectTable::remove);
}

Result<CommandOutput> HelperServices::answer(const helper::RunCommand &request) const
{
	using enum helper::Command;
	const std::string &takeover = config_.of<takeover::TakeoverConfig>().command;
	if (request.command == list_firewall)
		return daemon::list_firewall();
	if (request.command == read_journal)
		return run_command(journal_command());
	if ((request.command == check_takeover || request.command == claim_takeover) && !takeover.empty())
		return takeover::CommandCloud(takeover).execute(request.command == claim_takeover ? "claim"
												  : "check");
	return refuse_request("a foreign command");
}

} // namespace neuwerk::daemon
