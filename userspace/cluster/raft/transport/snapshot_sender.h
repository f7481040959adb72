// Sends snapshots to one peer, one at a time, on a separate stream. An interrupted transfer is resumed.
#pragma once

#include "cluster/raft/transport/hub.h"
#include "cluster/raft/transport/stream.h"

namespace neuwerk::cluster {

class SnapshotSender;

// Opens an InstallImage stream to "host:port" and makes `sender` its user.
using DialSnapshot = std::function<void(const std::string &endpoint, std::shared_ptr<SnapshotSender> sender)>;

class SnapshotSender final : public StreamUser<v1::ImageChunk, v1::ImageProgress>,
			     public std::enable_shared_from_this<SnapshotSender> {
public:
	// The maximum number of chunks in flight. The receiver acknowledges each one.
	static constexpr std::uint64_t window_chunks = 4;

	SnapshotSender(Hub &hub, DialSnapshot dial, consensus::NodeId node, std::string endpoint);

	void send(consensus::Message message); // instead of an earlier one
	void tick(Instant now);
	void move_to(std::string endpoint);     // from the next stream on
	void abort();                           // cancels the current snapshot and all later ones
	[[nodiscard]] bool is_finished() const; // aborted, and the stream is gone
	[[nodiscard]] std::uint64_t sent_snapshots() const;

	void opened(Stream<v1::ImageChunk> &stream) override;
	void arrived(v1::ImageProgress &progress) override;
	void written() override;
	void drained() override {}
	void ended(const StreamEnd &end) override;

private:
	struct Job {
		std::string message; // RaftMessage
		std::string token;
		std::shared_ptr<SnapshotFile> image; // null: not opened yet
		Instant progressed;                  // when the job began or the receiver last made progress
		std::uint64_t have_bytes = 0;        // the most that the receiver ever had
	};

	void open(std::uint64_t number, const std::string &token); // this and read() run on the worker
	void read(std::uint64_t number, std::uint64_t session, const std::shared_ptr<SnapshotFile> &image,
		  std::uint64_t offset);
	void pump(); // mutex held
	// Ends the job; the caller reports what it returns, without the mutex.
	[[nodiscard]] bool finish(bool arrived, std::string_view why);

	Hub &hub_;
	const DialSnapshot dial_;
	const consensus::NodeId node_;

	mutable std::mutex mutex_; // guards the members below
	std::string endpoint_;
	bool aborted_ = false;
	std::optional<Job> job_;
	std::uint64_t number_ = 0; // of the job
	Instant dial_at_{};
	Duration pause_;
	std::uint64_t sent_snapshots_ = 0;

	// The stream, and what belongs to it.
	Stream<v1::ImageChunk> *stream_ = nullptr;
	bool dialling_ = false;
	std::uint64_t session_ = 0, stream_number_ = 0; // counts streams; the job that this one carries
	bool greeted_ = false, writing_ = false, reading_ = false, closing_ = false;
	std::uint64_t confirmed_bytes_ = 0, next_offset_ = 0;
	v1::ImageChunk chunk_; // being written
};

} // namespace neuwerk::cluster
