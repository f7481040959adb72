// Spawns a process in its own process group, without inherited descriptors or signal settings.
#include "controller/supervision/spawn.h"

#include "base/files.h"

#include <spawn.h>
#include <unistd.h>

#include <csignal>

namespace neuwerk::daemon {

Result<pid_t> spawn(std::vector<std::string> command, const SpawnOptions &options)
{
	std::vector<char *> arguments;
	for (std::string &argument : command)
		arguments.push_back(argument.data());
	arguments.push_back(nullptr);

	posix_spawn_file_actions_t actions;
	posix_spawnattr_t attributes;
	posix_spawn_file_actions_init(&actions);
	posix_spawnattr_init(&attributes);
	if (options.input >= 0)
		posix_spawn_file_actions_adddup2(&actions, options.input, STDIN_FILENO);
	if (!options.directory.empty())
		posix_spawn_file_actions_addchdir_np(&actions, options.directory.c_str());
	// A library's descriptor without CLOEXEC would keep our lock and our listening port alive after a
	// crash.
	posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
	// Ctrl-C in a terminal is only for neuwerkd.
	posix_spawnattr_setflags(&attributes,
				 POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
	posix_spawnattr_setpgroup(&attributes, 0);
	sigset_t none;
	sigset_t all;
	sigemptyset(&none);
	sigfillset(&all);
	posix_spawnattr_setsigmask(&attributes, &none);
	posix_spawnattr_setsigdefault(&attributes, &all);

	pid_t pid = 0;
	const int error = posix_spawn(&pid, options.program.empty() ? arguments[0] : options.program.c_str(),
				      &actions, &attributes, arguments.data(), environ);
	posix_spawn_file_actions_destroy(&actions);
	posix_spawnattr_destroy(&attributes);
	if (error != 0)
		return std::unexpected(system_error("start", command[0], error));
	return pid;
}

} // namespace neuwerk::daemon
