// Declares the API routes and the metrics of the DNS component.
#pragma once

#include "controller/sets/addresses/address_sets.h"
#include "controller/component/component.h"
#include "features/dns/name_lookup.h"

namespace neuwerk::daemon {

class ZoneGateways;

void add_dns_routes(std::vector<api::Route> &routes, const NameLookup &lookup, AddressSets &sets,
		    const std::function<std::int64_t()> &now_ms);
void add_dns_metrics(MetricsPage &page, names::Counts now, names::Grants::Counts granted);
void add_zone_metrics(MetricsPage &page, const names::WaitCounts &waits, const ZoneGateways &zone);

} // namespace neuwerk::daemon
