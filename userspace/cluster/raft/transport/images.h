// Images that arrive in parts: staged as files, resumed after a break, checked against their SHA-256.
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

// For one thread. One image per sender at a time: the newest stream of a sender has it.
class ImageStore {
public:
	struct Options {
		std::string directory;
		std::uint64_t image_bytes_max;
		std::uint64_t free_bytes_min; // stays free beside the image
		Duration keep;                // without a write; then a part is removed
		std::function<std::optional<std::uint64_t>(const std::string &directory)> free_bytes;
	};

	// Creates the directory (0700) or empties it of what an earlier process left.
	[[nodiscard]] static Result<ImageStore> open(Options options);

	struct Begun {
		std::uint64_t ticket;     // what write() and finish() want; void when the sender begins again
		std::uint64_t have_bytes; // go on from here
	};
	// `token`: SHA-256 of the image. Fails with invalid_argument (size, token) or resource_exhausted,
	// naming the directory and what is missing.
	[[nodiscard]] Result<Begun> begin(consensus::NodeId sender, std::string_view token,
					  std::uint64_t image_bytes, Instant now);

	// The bytes behind what is there; how many are there now. Fails with conflict when the sender began
	// again, invalid_argument for another offset or too many bytes, resource_exhausted for a full disk.
	[[nodiscard]] Result<std::uint64_t> write(std::uint64_t ticket, std::uint64_t offset,
						  std::string_view bytes, Instant now);

	// The path of the complete file, on disk and the caller's from now on. Fails with corrupt, and
	// forgets the image, when its SHA-256 is another; with invalid_argument when bytes are missing (they
	// may follow).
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

	explicit ImageStore(Options options);
	[[nodiscard]] Result<> has_room(std::uint64_t bytes) const;
	[[nodiscard]] Result<> create(Part &part, consensus::NodeId sender) const;
	[[nodiscard]] Result<Parts::iterator> find(std::uint64_t ticket);
	void remove(Parts::iterator part);

	Options options_;
	Parts parts_;
	std::uint64_t tickets_ = 0;
};

// A file that is only read: opened, its size known.
struct ImageFile {
	Fd file;
	std::uint64_t bytes;
};
[[nodiscard]] Result<ImageFile> open_image(const std::string &path);
// Exactly `count` bytes; fails with corrupt when the file ends before.
[[nodiscard]] Result<std::string> read_image(const ImageFile &image, std::uint64_t offset, std::size_t count);

// zstd where it helps; otherwise the bytes as they are, which their length says.
[[nodiscard]] std::string pack(std::string bytes);
// Fails with corrupt when it does not give exactly `unpacked_bytes`.
[[nodiscard]] Result<std::string> unpack(std::string packed, std::size_t unpacked_bytes);

} // namespace neuwerk::cluster
