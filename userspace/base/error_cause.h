// Lists the error causes that a caller must tell apart within one ErrorKind.
#pragma once

#include "base/result.h"

namespace neuwerk {

enum class ErrorCause : unsigned char {
	unspecified = 0,
};

} // namespace neuwerk
