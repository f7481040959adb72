// Writes the metrics of Raft and of the links between members. The member count bounds the series.
#include "controller/diagnosis/metrics_sections.h"

namespace neuwerk::daemon {

namespace {

void add_times(MetricsPage &page, const consensus::WriteTimes &times, const Labels &labels)
{
	std::vector<MetricsPage::Bucket> buckets;
	for (std::size_t i = 0; i < times.at_most.size(); i++)
		buckets.push_back({consensus::WriteTimes::bounds_s[i], times.at_most[i]});
	page.add_histogram(buckets, times.count, times.sum_s, labels);
}

} // namespace

// Metrics that the earlier Rust implementation also has keep their names.
void add_consensus_metrics(MetricsPage &page, const StoreNumbers &store)
{
	page.gauge("raft_is_leader", store.is_leader ? 1 : 0, "1 while this node leads; standalone: always.");
	page.counter("raft_leader_changes_total", store.leader_changes, "Leader changes seen by this node.");
	page.gauge("raft_current_term", static_cast<double>(store.term), "Term of the log.");
	page.gauge("raft_last_log_index", static_cast<double>(store.last_log_index),
		   "Last entry of the log.");
	page.gauge("raft_last_applied", static_cast<double>(store.applied_index),
		   "Last entry that is applied.");
	page.family("store_fsync_seconds", MetricType::histogram,
		    "How long writes of the log took until they were durable and applied.");
	add_times(page, store.writes, {});
	page.counter("store_stalls_total", store.stalls,
		     "Consensus loop iterations longer than 200 ms, which delay heartbeats.");
}

// The label rpc has one value, because one stream carries all messages between members.
void add_cluster_metrics(MetricsPage &page, const ClusterNumbers &cluster)
{
	constexpr const char *kinds[cluster::peer_error_kinds] = {"timeout", "transport", "remote", "other"};
	page.family("raft_peer_rtt_seconds", MetricType::histogram, "Round trips to each other member.");
	for (const PeerNumbers &peer : cluster.peers)
		add_times(page, peer.round_trips, {{"peer", peer.node_id}, {"rpc", "exchange"}});
	page.family("raft_peer_errors_total", MetricType::counter,
		    "Streams to each peer that broke or failed to connect.");
	for (const PeerNumbers &peer : cluster.peers)
		for (std::size_t i = 0; i < peer.errors.size(); i++)
			page.add(static_cast<double>(peer.errors[i]),
				 {{"peer", peer.node_id}, {"rpc", "exchange"}, {"kind", kinds[i]}});
	page.gauge("cert_expiry_seconds", cluster.certificate_left_s,
		   "Seconds until this node's cluster certificate expires.");
	page.gauge("clock_offset_seconds", cluster.clock_offset_s,
		   "This node's wall clock minus the median of all members.");
}

} // namespace neuwerk::daemon
