// Declares one function for each section of the metrics page. metrics.cpp puts them in order.
#pragma once

#include "controller/diagnosis/metrics.h"
#include "controller/component/metrics_page.h"

namespace neuwerk::daemon {

void add_dataplane_metrics(MetricsPage &page, const Numbers &numbers);
void add_request_metrics(MetricsPage &page, const Tally::Snapshot &tally);
void add_store_metrics(MetricsPage &page, const StoreNumbers &store);
void add_consensus_metrics(MetricsPage &page, const StoreNumbers &store);
void add_cluster_metrics(MetricsPage &page, const ClusterNumbers &cluster);
void add_audit_metrics(MetricsPage &page, const AuditNumbers &audit);

// Adds zeros for features that this build lacks, because dashboards and /api/v1/stats use their names.

} // namespace neuwerk::daemon
