// The summaries of an archive for support: what spec/http-api §8 has under summary/.
#pragma once

#include "controller/diagnosis/sysdump_collector.h"

#include <vector>

namespace neuwerk::daemon {

// After all answers: one summary says which of them came.
void add_summaries(const SysdumpParts &parts, const std::vector<state::Record> &records,
		   SysdumpCollector &collector);

} // namespace neuwerk::daemon
