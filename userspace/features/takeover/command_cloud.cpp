// Runs the program under timeout(1), which also ends the processes that the program has started.
#include "features/takeover/command_cloud.h"

#include "base/helper/helper.h"
#include "base/printable.h"
#include "base/text.h"
#include "controller/supervision/run_command.h"

namespace neuwerk::takeover {

namespace {

constexpr std::size_t output_limit_bytes = 64 << 10, line_limit_bytes = 200;
constexpr int exit_timed_out = 124; // of timeout(1)
constexpr std::chrono::seconds kill_delay{1};

std::string last_line_of(std::string output)
{
	output.erase(output.find_last_not_of(" \r\n") + 1);
	return printable(output.substr(output.rfind('\n') + 1, line_limit_bytes));
}

} // namespace

CommandCloud::CommandCloud(std::string program, std::chrono::seconds timeout)
    : program_(std::move(program)), timeout_(timeout)
{
}

std::vector<Resource> CommandCloud::resources() const
{
	return {{Resource::Kind::command, program_}};
}

daemon::CommandOutput CommandCloud::execute(const std::string &verb) const
{
	using enum helper::Command;
	if (helper::is_connected())
		return helper::call(helper::RunCommand{verb == "claim" ? claim_takeover : check_takeover})
			.value_or(daemon::CommandOutput());
	return daemon::run_command({"timeout", text("--kill-after=", kill_delay.count()),
				    text(timeout_.count()), program_, verb},
				   {timeout_ + 2 * kill_delay, output_limit_bytes});
}

CloudResult<Observation> CommandCloud::run(const std::string &verb) const
{
	const std::string timeout_s = text(timeout_.count());
	const daemon::CommandOutput done = execute(verb);
	const std::string line = last_line_of(done.output), command = text('`', program_, ' ', verb, '`');
	if (done.exit_status == 0 || (done.exit_status == exit_elsewhere && verb == "check"))
		return Observation{done.exit_status == 0 ? Location::here : Location::elsewhere, line};
	if (!done.started)
		return std::unexpected(
			CloudError{text("timeout(1) did not start: ", done.error), "NotStarted"});
	if (done.exit_status == exit_timed_out || done.exit_status < 0)
		return std::unexpected(
			CloudError{text(command, " was killed, or did not end within ", timeout_s, " s"),
				   "Timeout", true});
	return std::unexpected(CloudError{
		text(command, " exited with status ", done.exit_status, line.empty() ? "" : ": ", line),
		text("Exit", done.exit_status)});
}

CloudCheck CommandCloud::check(const HostPorts &, bool)
{
	return {{{run("check")}}};
}

std::vector<CloudResult<std::string>> CommandCloud::claim(const HostPorts &, const std::vector<std::size_t> &)
{
	return {run("claim").transform([](const Observation &) { return std::string(); })};
}

} // namespace neuwerk::takeover
