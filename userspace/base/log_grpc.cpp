// Installs the log function of gRPC. No other file of this module uses that library.
#include "base/log_grpc.h"

#include "base/log.h"
#include "base/text.h"

#include <grpc/support/log.h>

#include <string_view>

// Programs without gRPC have no such function, and link all the same.
#pragma weak gpr_set_log_function

namespace neuwerk::log {

namespace {

// GPR_ASSERT logs this before it aborts the process.
constexpr std::string_view assertion = "assertion failed";

void take_line(gpr_log_func_args *line)
{
	const std::string_view message = line->message;
	write(message.starts_with(assertion) ? Level::error : Level::debug, text("gRPC: ", message));
}

} // namespace

void adopt_grpc()
{
	if (gpr_set_log_function)
		gpr_set_log_function(take_line);
}

} // namespace neuwerk::log
