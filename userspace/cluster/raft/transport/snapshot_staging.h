// Stages incoming Raft snapshots as files, resumes interrupted transfers, and verifies their SHA-256.
#pragma once

#include "base/clock.h"
#include "base/fd.h"
#include "base/result.h"
#include "store/consensus/message.h"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace neuwerk::cluster {

// For one thread. Each sender has one snapshot at a time, which belongs to its newest stream.
class SnapshotStaging {
public:
	struct Options {
		std::string directory;
		std::uint64_t snapshot_bytes_max;
		std::uint64_t free_bytes_min; // must stay free in addition to the snapshot
		Duration keep;                // a partial file is removed after this time without a write
		std::function<std::optional<std::uint64_t>(const std::string &directory)> free_bytes;
	};

	// Creates the directory (0700) or empties it of what an earlier process left.
	[[nodiscard]] static Result<SnapshotStaging> open(Options options);

	struct Begun {
		std::uint64_t ticket;     // for write() and finish(); invalid once the sender begins again
		std::uint64_t have_bytes; // the offset at which to resume
	};
	// `token` is the snapshot's SHA-256. Fails with invalid_argument (size, token), or with
	// resource_exhausted, naming the directory and the missing space.
	[[nodiscard]] Result<Begun> begin(consensus::NodeId sender, std::string_view token,
					  std::uint64_t image_bytes, Instant now);

	// Appends the bytes and returns the new size. Fails with conflict if the sender began again, with
	// invalid_argument for a wrong offset or too many bytes, and with resource_exhausted for a full disk.
	[[nodiscard]] Result<std::uint64_t> write(std::uint64_t ticket, std::uint64_t offset,
						  std::string_view bytes, Instant now);

	// Returns the path of the complete, durable file, which the caller now owns. A wrong SHA-256 discards
	// the snapshot and fails with corrupt. Missing bytes fail with invalid_argument, and may still
	// follow.
	[[nodiscard]] Result<std::string> finish(std::uint64_t ticket);

	void forget_abandoned(Instant now);

private:
	struct Part {
		std::uint64_t ticket;
		std::string token;
		std::uint64_t image_bytes, have_bytes;
		std::string path;
		Fd file;
		Instant touched;
	};
	using Parts = std::map<consensus::NodeId, Part>;

	explicit SnapshotStaging(Options options);
	[[nodiscard]] Result<> has_room(std::uint64_t bytes) const;
	[[nodiscard]] Result<> create(Part &part, consensus::NodeId sender) const;
	[[nodiscard]] Result<Parts::iterator> find(std::uint64_t ticket);
	void remove(Parts::iterator part);

	Options options_;
	Parts parts_;
	std::uint64_t tickets_ = 0;
};

// A file that is only read: opened, its size known.
struct SnapshotFile {
	Fd file;
	std::uint64_t bytes;
};
[[nodiscard]] Result<SnapshotFile> open_snapshot(const std::string &path);
// Exactly `count` bytes; fails with corrupt when the file ends before.
[[nodiscard]] Result<std::string> read_snapshot(const SnapshotFile &image, std::uint64_t offset,
						std::size_t count);

// Compresses with zstd if that saves space. An unchanged length means uncompressed.
[[nodiscard]] std::string pack(std::string bytes);
// Fails with corrupt when it does not give exactly `unpacked_bytes`.
[[nodiscard]] Result<std::string> unpack(std::string packed, std::size_t unpacked_bytes);

} // namespace neuwerk::cluster
