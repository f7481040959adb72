// Serves the list of clients, and the name and summary of each.
#pragma once

#include "features/history/views.h"

namespace neuwerk::daemon {

class NameLookup;
class Status;

struct ClientSources {
	HistoryViews &views;
	const Config &config;
	Status &status;
	const NameLookup &dns;
};

void add_client_routes(api::Routes &routes, api::Services &services, const ClientSources &sources);

} // namespace neuwerk::daemon
