// Writes the metrics of requests, the store and the findings.
#include "controller/diagnosis/metrics_sections.h"

namespace neuwerk::daemon {

void add_request_metrics(MetricsPage &page, const Tally::Snapshot &tally)
{
	const auto labels_of = [](const Tally::RequestLabels &key) {
		const auto &[path, method, status] = key;
		return Labels{{"path", path}, {"method", method}, {"status", std::to_string(status)}};
	};
	page.family("http_requests_total", MetricType::counter,
		    "Requests to the API, by route template (\"/ui\": none of ours).");
	for (const auto &[key, durations] : tally.requests)
		page.add(static_cast<double>(durations.count), labels_of(key));
	page.family("http_request_duration_seconds", MetricType::histogram,
		    "From the whole header to the end of the response; of a stream to its beginning.");
	for (const auto &[key, durations] : tally.requests) {
		std::vector<MetricsPage::Bucket> buckets;
		for (std::size_t i = 0; i < durations.at_most.size(); i++)
			buckets.push_back({Tally::duration_bounds_s[i], durations.at_most[i]});
		page.add_histogram(buckets, durations.count, durations.sum_s, labels_of(key));
	}
	page.family("http_auth_total", MetricType::counter, "Authentication results of API requests.");
	for (const auto &[key, count] : tally.auths)
		page.add(static_cast<double>(count), {{"outcome", key.first}, {"reason", key.second}});
}

// The names come from the earlier Rust implementation, which used a different store.
void add_store_metrics(MetricsPage &page, const StoreNumbers &store)
{
	page.gauge("rocksdb_estimated_num_keys", static_cast<double>(store.record_count), "Records.");
	page.gauge("rocksdb_live_sst_files_size_bytes", static_cast<double>(store.state_bytes),
		   "Bytes of state.db and its WAL.");
	page.gauge("rocksdb_total_sst_files_size_bytes",
		   static_cast<double>(store.state_bytes + store.log_bytes),
		   "Bytes of state.db, raft.db and their WALs.");
	page.gauge("rocksdb_memtable_bytes", static_cast<double>(store.log_bytes),
		   "Bytes of raft.db and its WAL.");
	page.gauge("store_accepts_writes", store.accepts_writes ? 1 : 0,
		   "0: the disk is nearly full, or there is no leader.");
}

void add_audit_metrics(MetricsPage &page, const AuditNumbers &audit)
{
	page.gauge("audit_findings", static_cast<double>(audit.findings), "Findings in audit.db.");
	page.counter("audit_lost_total", audit.lost,
		     "Denials and hits that did not fit into memory between two writes.");
	page.counter("audit_uncounted_packets_total", audit.uncounted,
		     "Denied packets missing from findings because the denial table was full.");
	page.counter("audit_transactions_total", audit.transactions, "Transactions of audit.db.");
}

} // namespace neuwerk::daemon
