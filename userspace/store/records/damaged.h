// Describes a record that has an unexpected format.
#pragma once

#include "base/result.h"
#include "base/text.h"

namespace neuwerk::records {

[[nodiscard]] inline Error damaged(std::string_view key, std::string_view why)
{
	return {ErrorKind::corrupt, text("record ", key, ": damaged: ", why)};
}

} // namespace neuwerk::records
