// Keeps the flow tables of a pair alike. docs/internals/failover.md describes the protocol.
#pragma once

#include "dataplane/sharing/flow_importer.h"

namespace neuwerk::dataplane {

// Only for the packet thread.
class FlowSharing final : FlowObserver {
public:
	static constexpr std::uint64_t peer_timeout_ns = 3'000'000'000;
	static constexpr std::uint64_t visit_period_ns =
		11'000'000'000; // The tracker visits every flow within it.
	// After flows were refused, the node asks for another bulk copy. It does so sooner under a new
	// policy.
	static constexpr std::uint64_t repair_delay_ns = 60'000'000'000, repair_pause_ns = 10'000'000'000;

	// `process` is random.
	FlowSharing(Tracker &tracker, Inspector &inspector, std::uint64_t process, std::uint64_t now_ns);
	~FlowSharing() override;

	[[nodiscard]] v1::NextBatchReply next_batch(const v1::NextBatchRequest &request,
						    std::uint64_t now_ns);
	[[nodiscard]] v1::BatchReceipt apply(const v1::FlowBatch &batch, std::uint64_t now_ns);
	void advance(std::uint64_t now_ns)
	{
		importer_.retry(now_ns);
	}
	[[nodiscard]] std::uint64_t next_due_ns() const
	{
		return importer_.next_due_ns();
	}

private:
	// The stream that the peer is sending.
	struct Incoming {
		std::uint64_t process = 0, stream = 0, next_sequence = 0;
		std::uint64_t refused_before = 0;
		std::uint32_t policy_version = 0; // at its start
		std::uint64_t completed_ns = 0;   // 0: the bulk copy goes on
		bool has_lost_copy = false;
		bool is_void = false; // The node needs another bulk copy before it is in sync.
	};

	void on_change(std::uint32_t flow) override;
	Lease on_visit(std::uint32_t flow, const nw_flow_line &out, const nw_flow_line &in,
		       std::uint64_t now_ns) override;
	void on_move(std::uint32_t from, std::uint32_t to) override;
	void on_end(std::uint32_t flow, std::uint64_t now_ns) override;
	[[nodiscard]] bool is_standby(std::uint64_t now_ns) const override;

	[[nodiscard]] v1::BatchReceipt::Outcome receive(const v1::FlowBatch &batch, std::uint64_t now_ns);
	[[nodiscard]] bool lacks_flows() const;
	[[nodiscard]] bool needs_repair(std::uint64_t now_ns) const;
	[[nodiscard]] bool is_connected(std::uint64_t now_ns) const;

	const std::uint64_t process_;
	SharedTable table_;
	FlowSender sender_;
	FlowImporter importer_{table_, sender_};
	Incoming incoming_;
	std::uint64_t heard_ns_ = 0, in_sync_ns_ = 0, standby_until_ns_ = 0, takeover_until_ns_ = 0;
	bool is_repairing_ = false; // The node has had the peer's flows before this bulk copy.
};

} // namespace neuwerk::dataplane
