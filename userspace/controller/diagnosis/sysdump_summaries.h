// Writes the folder summary/ of the support archive.
#pragma once

#include "controller/diagnosis/sysdump_collector.h"

#include <vector>

namespace neuwerk::daemon {

// Call it after all responses are collected, because one summary reports which succeeded.
void add_summaries(const SysdumpSources &sources, const std::vector<state::Record> &records,
		   SysdumpCollector &collector);

} // namespace neuwerk::daemon
