// Serves the search in the history.
#pragma once

#include "features/history/views.h"

namespace neuwerk::daemon {

void add_history_routes(api::Routes &routes, api::Services &services, HistoryViews &views,
			std::int64_t max_age_ms);

} // namespace neuwerk::daemon
