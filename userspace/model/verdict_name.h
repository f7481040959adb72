// Names a verdict as counters, events and explanations do.
#pragma once

#include "abi/verdict.h"

#include <string_view>

namespace neuwerk::model {

inline constexpr std::string_view verdict_names[] = {
#define NW_VERDICT_NAME(name, fate, why) #name,
	NW_VERDICTS(NW_VERDICT_NAME)
#undef NW_VERDICT_NAME
};

} // namespace neuwerk::model
