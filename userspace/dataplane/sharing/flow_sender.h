// Sends the whole table and then its changes, one acknowledged batch at a time.
#pragma once

#include "dataplane/sharing/shared_table.h"

#include <deque>

namespace neuwerk::dataplane {

class FlowSender {
public:
	static constexpr int batch_limit_count = 1024;
	static constexpr std::size_t batch_chain_limit_bytes = 512 << 10;
	static constexpr std::size_t queue_limit_count = 1 << 18;    // More changes start another bulk copy.
	static constexpr std::uint32_t scan_limit_entries = 1 << 16; // for one batch
	static constexpr std::uint64_t heartbeat_ns = 250'000'000;
	static constexpr std::uint64_t batch_lifetime_ns =
		2'000'000'000; // Then its idle times would mislead.

	FlowSender(SharedTable &table, std::uint64_t process, std::uint64_t now_ns)
	    : table_(table), process_(process), current_ns_(now_ns)
	{
	}

	void enqueue(std::uint32_t index); // It is sent if it has changed.
	void resend(std::uint32_t index);
	void on_move(std::uint32_t to);
	void on_end(const FlowSnapshot &flow, std::uint64_t now_ns);

	void on_receipt(const v1::BatchReceipt &receipt, std::uint64_t now_ns);
	[[nodiscard]] v1::NextBatchReply next(std::uint64_t now_ns);
	[[nodiscard]] std::uint64_t lag_ns(std::uint64_t now_ns) const
	{
		return now_ns - current_ns_;
	}

private:
	struct Ended {
		nw_flow_line out;
		std::uint16_t last_used_ticks;
	};

	void restart();
	void fill(std::uint64_t now_ns);
	void add(std::uint32_t index, bool is_forced, std::uint64_t now_ns);
	[[nodiscard]] bool has_space() const;
	[[nodiscard]] bool has_more() const;

	SharedTable &table_;
	const std::uint64_t process_;
	std::uint64_t stream_ = 1, sequence_ = 0; // Batch 0 is empty. Its receipt identifies the peer.
	std::optional<std::uint32_t> cursor_ = 0; // of the bulk copy
	std::deque<std::uint32_t> changed_;
	std::deque<Ended> ended_;
	v1::FlowBatch batch_; // reused, to save allocations
	std::size_t chain_bytes_ = 0;
	std::optional<v1::NextBatchReply> unacknowledged_;
	std::uint64_t sent_ns_ = 0;
	std::uint64_t current_ns_; // The peer has all changes up to this time.
};

} // namespace neuwerk::dataplane
