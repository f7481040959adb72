// Every way in which a start of neuwerkd can fail, with the exit code that tells systemd who can mend it.
//
// What time mends is tried again: by the process itself, which goes on enforcing meanwhile, or, before it
// can, by systemd after a second. What only a person mends ends once: those codes stand in
// RestartPreventExitStatus of packaging/neuwerkd.service, and docs/reference/config.md has the same table.
// Either way the last policy stays in force.
#pragma once

#include "base/error_codes.h"

#include <array>
#include <optional>

namespace neuwerk::daemon {

enum class StartStep {
	configuration, // reading it, and whatever contradicts it before packets are touched
	lock,
	host,     // directories, settings of the kernel, interfaces
	lockout,  // who would lose this host
	corridor, // programs and pinned maps
	records,  // joining, and opening what is written down; anything else here is tried again by the
		  // process
};

struct StartFailure {
	StartStep step;
	std::optional<ErrorKind> kind; // nullopt: every other
	ExitCode exit_code;
};

// The first line that fits counts.
// clang-format off
inline constexpr std::array start_failures = {
	StartFailure{StartStep::configuration, ErrorKind::forbidden,        exit_privilege},
	StartFailure{StartStep::configuration, std::nullopt,                exit_config},
	StartFailure{StartStep::lock,          ErrorKind::conflict,         exit_running},
	StartFailure{StartStep::lock,          ErrorKind::forbidden,        exit_privilege},
	StartFailure{StartStep::lock,          std::nullopt,                exit_failed},
	StartFailure{StartStep::host,          ErrorKind::forbidden,        exit_privilege},
	StartFailure{StartStep::host,          std::nullopt,                exit_failed},
	StartFailure{StartStep::lockout,       std::nullopt,                exit_config},
	StartFailure{StartStep::corridor,      ErrorKind::forbidden,        exit_privilege},
	// Pinned with other sizes: `neuwerkd uninstall`.
	StartFailure{StartStep::corridor,      ErrorKind::conflict,         exit_config},
	// A port that something else of this boot may still set up.
	StartFailure{StartStep::corridor,      std::nullopt,                exit_failed},
	// The configuration contradicts the records, or nobody chose between two sets of them.
	StartFailure{StartStep::records,       ErrorKind::invalid_argument, exit_config},
	StartFailure{StartStep::records,       ErrorKind::unauthenticated,  exit_not_let_in},
	StartFailure{StartStep::records,       std::nullopt,                exit_failed},
};
// clang-format on

// Whether another start may end differently although nobody did anything.
[[nodiscard]] constexpr bool may_pass(ExitCode code)
{
	return code == exit_failed;
}

[[nodiscard]] constexpr ExitCode exit_code_of(StartStep step, ErrorKind kind)
{
	for (const StartFailure &failure : start_failures)
		if (failure.step == step && (!failure.kind || *failure.kind == kind))
			return failure.exit_code;
	return exit_failed;
}

} // namespace neuwerk::daemon
