// Maps each failure of a start of neuwerkd to an exit code, by which systemd decides whether to restart it.
//
// The process retries a transient failure while it keeps enforcing. If it is too early for that, systemd
// restarts it after a second. A failure that needs an operator causes no restart: RestartPreventExitStatus in
// packaging/neuwerkd.service lists those codes, and docs/reference/config.md has the same table. The last
// policy stays active in both cases.
#pragma once

#include "base/error_codes.h"

#include <array>
#include <optional>

namespace neuwerk::daemon {

enum class StartStep {
	configuration, // reading and validating it, before packets are affected
	lock,
	host,     // directories, settings of the kernel, interfaces
	lockout,  // the check that administrators keep their access
	corridor, // programs and pinned maps
	records,  // joining and opening the store; the process retries errors that are not
		  // listed below
};

struct StartFailure {
	StartStep step;
	std::optional<ErrorKind> kind; // nullopt: any other kind
	ExitCode exit_code;
};

// The first matching row applies.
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
	// The pinned maps have other sizes, which needs `neuwerkd uninstall`.
	StartFailure{StartStep::corridor,      ErrorKind::conflict,         exit_config},
	// Another service may still set up the port during this boot.
	StartFailure{StartStep::corridor,      std::nullopt,                exit_failed},
	// The configuration contradicts the store, or the operator must choose between two sets of records.
	StartFailure{StartStep::records,       ErrorKind::invalid_argument, exit_config},
	StartFailure{StartStep::records,       ErrorKind::unauthenticated,  exit_not_let_in},
	StartFailure{StartStep::records,       std::nullopt,                exit_failed},
};
// clang-format on

// Returns whether a restart may succeed without an operator's action.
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
