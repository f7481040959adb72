// Runs `ssh -G`, which prints the settings and does not connect. It is confined, because the command can
// write a configuration that executes programs.
#include "sandbox/ssh_server.h"

#include "base/text.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <csignal>
#include <sstream>

namespace neuwerk::cli {

namespace {

constexpr std::size_t question_limit_count = 8, settings_limit_bytes = 16 << 10;
constexpr unsigned question_timeout_s = 2;

Result<> prepare_question(const std::string &directory, const Caller &caller, const Fd &output)
{
	const Fd nothing(open("/dev/null", O_RDWR | O_CLOEXEC));
	if (dup2(nothing.get(), STDIN_FILENO) < 0 || dup2(output.get(), STDOUT_FILENO) < 0 ||
	    dup2(nothing.get(), STDERR_FILENO) < 0)
		return call_result(-1, "redirect", "ssh");
	const sigset_t none{};
	pthread_sigmask(SIG_SETMASK, &none, nullptr);
	(void)std::signal(SIGALRM, SIG_DFL);
	alarm(question_timeout_s);
	// The directory matters only to a relative path, and may be gone.
	(void)caller.with_file_access(
		[&] { return call_result(chdir(directory.c_str()), "enter", directory); });
	return {};
}

CommandLine ssh_server_of(const ResolvingProgram &program, const Caller &caller, const ConfinedRunner &run)
{
	CommandLine question = program.line;
	question.front() = "-G";
	question.insert(question.begin(), "ssh");
	const Fd output(memfd_create("ssh", MFD_CLOEXEC));
	std::string printed(settings_limit_bytes, '\0');
	if (run(question, [&] { return prepare_question(program.directory, caller, output); }).value_or(1) !=
		    0 ||
	    pread(output.get(), printed.data(), printed.size(), 0) <= 0)
		return program.line;
	Variables settings;
	std::istringstream lines(printed);
	for (std::string key, value; lines >> key && std::getline(lines >> std::ws, value);)
		settings.emplace(key, value);
	return {"ssh", text("ssh://", settings["hostname"], ':', settings["port"])};
}

} // namespace

std::vector<CommandLine> with_ssh_servers(const std::vector<ResolvingProgram> &programs, const Caller &caller,
					  const ConfinedRunner &run)
{
	std::vector<CommandLine> lines;
	lines.reserve(programs.size());
	for (std::size_t question_count = 0; const ResolvingProgram &program : programs)
		lines.push_back(program_of(program.line) == "ssh" && question_count++ < question_limit_count
					? ssh_server_of(program, caller, run)
					: program.line);
	return lines;
}

} // namespace neuwerk::cli
