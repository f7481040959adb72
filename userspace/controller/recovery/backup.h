// Takes a backup of a running node: it makes a consistent copy of the store and streams it in chunks.
#pragma once

#include "api/http/http.h"
#include "controller/recovery/backup_archive.h"
#include "store/state/state.h"

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

namespace neuwerk::daemon {

struct Download {
	std::shared_ptr<api::StreamSource> content;
	std::uint64_t bytes;
};

// Allows one backup at a time, because each keeps a copy of the store on disk until its download ends.
class Backups {
public:
	// `directory` holds the copies. At least `free_bytes_min` stay free on its disk.
	Backups(std::string directory, std::uint64_t free_bytes_min)
	    : directory_(std::move(directory)), free_bytes_min_(free_bytes_min)
	{
	}
	// Sets the index and term of `facts` from the copy. Fails with unavailable during another download,
	// and with resource_exhausted if the disk has no space for a copy.
	[[nodiscard]] Result<Download> take(state::Store &store, BackupMetadata facts,
					    const cluster::RootKey &root, const RootKeyCopies &copies,
					    std::int64_t now_ms);

private:
	std::string directory_;
	std::uint64_t free_bytes_min_;
	std::shared_ptr<std::atomic<bool>> is_taken_ = std::make_shared<std::atomic<bool>>(false);
};

} // namespace neuwerk::daemon
