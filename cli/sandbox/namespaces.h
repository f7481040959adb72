// Creates unnamed namespaces and processes in them. All of them end with this process.
#pragma once

#include "base/fd.h"
#include "base/result.h"

#include <sys/types.h>
#include <functional>
#include <initializer_list>
#include <string>
#include <vector>

namespace neuwerk::cli {

// The exit codes of a child that fails before its program runs, as those of env(1).
inline constexpr int exit_not_prepared = 125, exit_not_executable = 126, exit_no_program = 127;

using Step = std::function<Result<>()>;
// Turns the result of a system call into an error.
[[nodiscard]] Result<> call_result(long result, std::string_view what, std::string_view object);

[[nodiscard]] Result<> mount_empty(const char *type, const std::string &directory, const char *options);
// Covers `target` itself, also if it is a symbolic link.
[[nodiscard]] Result<> cover_file(const std::string &target, const std::string &source);

// Only a child may call this, because it has one thread.
void set_variable(const std::string &name, const std::string &value);
// Replaces this process, or exits with a message.
[[noreturn]] void execute(std::vector<std::string> words);

// Runs `body` in a child that ends with this process. The child has only the descriptors `kept`. It has no
// terminal unless it stays in this process group.
[[nodiscard]] Result<> start_helper(std::vector<int> kept, const std::function<void()> &body,
				    bool stays_in_group = false);

// The kernel kills its processes when this object or this process ends, also after SIGKILL.
class PidNamespace {
public:
	// With `awaits_end`, the destructor returns only when the kernel has removed the last process.
	explicit PidNamespace(bool awaits_end = true) : awaits_end_(awaits_end) {}
	PidNamespace(const PidNamespace &) = delete;
	~PidNamespace();

	// Runs `body` in a child that has its own mounts and /proc. This process must have one thread.
	[[nodiscard]] Result<pid_t> spawn(const Step &body);

private:
	[[nodiscard]] Result<pid_t> fork_inside();
	[[nodiscard]] Result<> start_init();

	bool awaits_end_;
	Fd namespace_, init_pipe_;
	std::vector<pid_t> children_; // The first one is init.
};

} // namespace neuwerk::cli
