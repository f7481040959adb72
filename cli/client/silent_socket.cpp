// Reads the lock file of neuwerkd without taking the lock.
#include "client/silent_socket.h"

#include "base/error_cause.h"
#include "base/text.h"

#include <optional>

namespace neuwerk::cli {

namespace {

constexpr std::string_view digits = "0123456789";

// Returns "" if the lock file is missing or has no pid.
std::string holder_of(Files &files, const std::string &lock)
{
	const std::string pid = files.read(lock).value_or("");
	return pid.substr(0, pid.find_first_not_of(digits));
}

// After a reboot or a kill, another process may have the same pid.
bool is_neuwerkd(Files &files, const std::string &processes, const std::string &pid)
{
	return files.read(text(processes, '/', pid, "/comm")).value_or("") == "neuwerkd\n";
}

} // namespace

Error why_silent(Files &files, const std::string &socket, bool is_there, const std::string &processes)
{
	const std::string pid = holder_of(files, directory_of(socket) + "/neuwerkd.lock");
	std::string what;
	if (!pid.empty() && is_neuwerkd(files, processes, pid))
		what = text("neuwerkd runs (pid ", pid, ") and does not answer on ", socket,
			    ": it is starting or shutting down");
	else if (!is_there)
		what = text("neuwerkd is not running: there is no socket ", socket);
	else if (!pid.empty())
		what = text("neuwerkd is not running: the socket ", socket, " was left by a killed process");
	else
		what = text("neuwerkd does not answer on ", socket, ": is it running?");
	return {ErrorKind::unavailable, std::move(what), ErrorCause::daemon_not_answering};
}

} // namespace neuwerk::cli
