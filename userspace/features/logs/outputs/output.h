// Puts a bounded queue and a thread in front of a writer, so that no producer waits for a destination.
#pragma once

#include "features/logs/outputs/writer.h"

#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

namespace neuwerk::logs {

// Each pushed record is in exactly one of the three counts.
struct OutputStatus {
	std::uint64_t sent = 0, queued = 0, lost = 0;
	std::string error; // empty: the last write succeeded
	bool has_lost_recently = false;
};

// Safe from every thread.
class Output {
public:
	static constexpr std::size_t batch_limit_count = 1024;
	static constexpr std::size_t reserve_divisor = 16; // This part of the queue is the reserve.
	static constexpr Duration gathering_time = std::chrono::milliseconds(10);
	static constexpr Duration first_pause = std::chrono::milliseconds(100); // doubles up to the longest
	static constexpr Duration longest_pause = std::chrono::seconds(5);
	static constexpr Duration stall_time = std::chrono::seconds(5);
	static constexpr Duration loss_warning_time = std::chrono::minutes(5);

	Output(OutputSettings given, std::unique_ptr<Writer> writer, const Clock &clock)
	    : settings(std::move(given)), writer_(std::move(writer)), clock_(clock)
	{
	}

	void start();
	// Delivers the queue until it is empty, a write fails, or the system's clock reaches `deadline`.
	void stop(Instant deadline);
	// Drops the record if the queue is full.
	void push(const Record &record);
	[[nodiscard]] OutputStatus status() const;

	const OutputSettings settings;

private:
	[[nodiscard]] std::vector<Record> next_batch(const std::stop_token &stop);
	void deliver(Records records, const std::stop_token &stop);

	const std::unique_ptr<Writer> writer_;
	const Clock &clock_;
	mutable std::mutex mutex_; // for the members below
	std::condition_variable_any changed_;
	std::deque<Record> queue_;
	std::size_t queued_bytes_ = 0; // including the batch that is being written
	OutputStatus status_;
	std::optional<Instant> writing_since_, lost_at_;
	std::jthread thread_;
};

} // namespace neuwerk::logs
