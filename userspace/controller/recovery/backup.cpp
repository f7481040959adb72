// Streams a copy of the store as an archive, from a file that is already unlinked.
#include "controller/recovery/backup.h"

#include "base/files.h"
#include "base/log.h"
#include "base/mapping.h"
#include "base/text.h"
#include "store/state/copy.h"

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <utility>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t backup_chunk_bytes = std::size_t{256} << 10; // of the archive, in memory at a time

// Reserves the only backup slot until it is destroyed.
class Turn {
public:
	explicit Turn(std::shared_ptr<std::atomic<bool>> taken)
	    : taken_(taken->exchange(true) ? nullptr : std::move(taken))
	{
	}
	Turn(Turn &&) = default;
	Turn &operator=(Turn &&) = delete;
	~Turn()
	{
		if (taken_)
			*taken_ = false;
	}
	[[nodiscard]] explicit operator bool() const
	{
		return taken_ != nullptr;
	}

private:
	std::shared_ptr<std::atomic<bool>> taken_;
};

class ArchiveStream final : public api::StreamSource {
public:
	ArchiveStream(BackupFrame frame, Fd records, std::uint64_t records_bytes, Turn turn)
	    : turn_(std::move(turn)), frame_(std::move(frame)), records_(std::move(records)),
	      records_bytes_(records_bytes)
	{
	}

	std::string take() override
	{
		if (!frame_.head.empty())
			return std::exchange(frame_.head, {});
		if (offset_ == records_bytes_)
			return std::exchange(frame_.tail, {});
		std::string chunk(std::min<std::uint64_t>(backup_chunk_bytes, records_bytes_ - offset_),
				  '\0');
		const ssize_t count =
			pread(records_.get(), chunk.data(), chunk.size(), static_cast<off_t>(offset_));
		if (count <= 0) {
			log::error(text("backup: reading the copy: ",
					system_error("read", "records", errno).what));
			offset_ = records_bytes_; // the client detects the short download
			frame_.tail.clear();
			return {};
		}
		chunk.resize(static_cast<std::size_t>(count));
		offset_ += chunk.size();
		return chunk;
	}
	bool ended() const override
	{
		return frame_.head.empty() && offset_ == records_bytes_ && frame_.tail.empty();
	}
	void on_ready(std::function<void()>) override {} // always ready

private:
	const Turn turn_;
	BackupFrame frame_;
	const Fd records_;
	const std::uint64_t records_bytes_;
	std::uint64_t offset_ = 0; // of the next chunk in the records
};

Result<> check_disk_space(const std::string &directory, std::uint64_t needed_bytes)
{
	std::error_code unknown;
	const auto space = std::filesystem::space(directory, unknown);
	if (unknown || space.available >= needed_bytes)
		return {};
	return fail(ErrorKind::resource_exhausted,
		    text("backup: ", directory, ": a copy of the records needs ", needed_bytes >> 20,
			 " MiB of temporary space on this disk, ", space.available >> 20,
			 " MiB are free: take it on another node"));
}

} // namespace

Result<Download> Backups::take(state::Store &store, BackupMetadata facts, const cluster::RootKey &root,
			       const RootKeyCopies &copies, std::int64_t now_ms)
{
	Turn turn(is_taken_);
	if (!turn)
		return fail(ErrorKind::unavailable, "backup: another backup is in progress: try again later");
	NW_TRY(check_disk_space(directory_, store.size().state_bytes + free_bytes_min_));
	const std::string path = directory_ + "/backup.db";
	SystemFiles files;
	NW_TRY(files.remove(path)); // left by a killed process
	NW_TRY(store.backup_to(path));
	const auto end = state::check_copy(path);
	const auto content = Mapping::of(path);
	Fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
	NW_TRY(files.remove(path));
	if (!end || !content || !file)
		return std::unexpected(!end       ? end.error()
				       : !content ? content.error()
						  : Error{ErrorKind::internal, "backup: the copy is gone"});
	facts.index = end->index;
	facts.term = end->term;
	const std::uint64_t bytes = content->view().size();
	BackupFrame frame = frame_backup(facts, root, copies, content->view(), now_ms / 1000);
	const std::uint64_t all_bytes = frame.head.size() + bytes + frame.tail.size();
	return Download{.content = std::make_shared<ArchiveStream>(std::move(frame), std::move(file), bytes,
								   std::move(turn)),
			.bytes = all_bytes};
}

} // namespace neuwerk::daemon
