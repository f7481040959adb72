// Writes a downloaded backup to a temporary file, and renames that file when it is complete.
#include "client/backup_sink.h"

#include "base/text.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>

namespace neuwerk::cli {

Result<> BackupSink::open()
{
	if (is_output())
		return {};
	// The name is unique, so that two backups to one path never write to the same file.
	constexpr std::string_view suffix = ".part";
	part_ = text(path_, ".XXXXXX", suffix);
	file_ = Fd(mkostemps(part_.data(), static_cast<int>(suffix.size()), O_CLOEXEC)); // mode 0600
	return file_ ? Result<>() : std::unexpected(system_error("create", path_, errno));
}

bool BackupSink::write(std::string_view chunk)
{
	bytes_ += chunk.size();
	if (is_output()) {
		out_(chunk);
		return true;
	}
	while (!chunk.empty()) {
		const ssize_t count = ::write(file_.get(), chunk.data(), chunk.size());
		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0) {
			fault_ = system_error("write", part_, errno);
			return false;
		}
		chunk.remove_prefix(static_cast<std::size_t>(count));
	}
	return true;
}

Result<> BackupSink::close(const std::string &expected_bytes)
{
	if (!fault_ && text(bytes_) != expected_bytes)
		fault_ = {ErrorKind::unavailable, text("backup: ", bytes_, " bytes received, expected ",
						       expected_bytes, ": try again")};
	if (!fault_ && !is_output() && fsync(file_.get()) != 0)
		fault_ = system_error("fsync", part_, errno);
	if (fault_) {
		give_up();
		return std::unexpected(*fault_);
	}
	if (is_output())
		return {};
	has_replaced_ = access(path_.c_str(), F_OK) == 0;
	if (auto renamed = files_.rename(part_, path_); !renamed) {
		give_up();
		return renamed;
	}
	return files_.sync_directory(directory_of(path_));
}

void BackupSink::give_up() const
{
	if (!is_output())
		(void)files_.remove(part_);
}

} // namespace neuwerk::cli
