// Another door of consensus/: the log of a cluster whose majority is lost for good.
#pragma once

#include "store/consensus/consensus.h"

namespace neuwerk::consensus {

// The last entry that was applied.
struct LogEnd {
	Index index = 0;
	Term term = 0;
};
// Instead of an engine: applies whatever the log holds behind the machine's applied index, agreed on or not.
// Somebody may have been told of the last entries, and nobody is left who could say so. The configuration
// stays what it was.
[[nodiscard]] Result<LogEnd> apply_whole_log(const Options &options, StateMachine &machine);

} // namespace neuwerk::consensus
