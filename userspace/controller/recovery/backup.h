// Backups of a node that serves: a consistent copy of its records, which leaves piece by piece.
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

// One at a time: each holds a copy of the records on the disk until it is fetched or given up.
class Backups {
public:
	// `directory`: of the copies; that many bytes stay free on its disk.
	Backups(std::string directory, std::uint64_t free_bytes_min)
	    : directory_(std::move(directory)), free_bytes_min_(free_bytes_min)
	{
	}
	// Index and term of `facts` are the copy's. Fails with unavailable while another one is fetched, with
	// resource_exhausted where the disk has no room for a copy.
	[[nodiscard]] Result<Download> take(state::Store &store, BackupFacts facts,
					    const cluster::RootKey &root, const RootKeyCopies &copies,
					    std::int64_t now_ms);

private:
	std::string directory_;
	std::uint64_t free_bytes_min_;
	std::shared_ptr<std::atomic<bool>> is_taken_ = std::make_shared<std::atomic<bool>>(false);
};

} // namespace neuwerk::daemon
