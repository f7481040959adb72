// Translates an errno of bpf(2) into a message for the operator.
#pragma once

#include "base/result.h"
#include "base/text.h"

#include <cerrno>
#include <cstring>
#include <string>

namespace neuwerk::dataplane {

[[nodiscard]] inline bool is_privilege_missing(int error)
{
	return error == EPERM || error == EACCES;
}

[[nodiscard]] inline ErrorKind bpf_error_kind(int error)
{
	return is_privilege_missing(error) ? ErrorKind::forbidden : ErrorKind::unavailable;
}

[[nodiscard]] inline std::string bpf_error(int error)
{
	if (is_privilege_missing(error))
		return "not permitted: run as root, or with CAP_BPF, CAP_NET_ADMIN and CAP_SYS_ADMIN";
	return std::strerror(error);
}

[[nodiscard]] inline std::unexpected<Error> bpf_failure(std::string_view what, int error = errno)
{
	return fail(bpf_error_kind(error), text("cannot ", what, ": ", bpf_error(error)));
}

} // namespace neuwerk::dataplane
