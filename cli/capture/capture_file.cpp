// Writes without a buffer, so that a program at the other end of a pipe sees each packet at once.
#include "capture_file.h"

#include "base/files.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

namespace neuwerk::cli {

CaptureFile::~CaptureFile()
{
	if (is_new_ && written_bytes_ == 0)
		unlink(path_.c_str());
}

Result<> CaptureFile::open()
{
	if (path_ == "-")
		return {};
	file_ = Fd(::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
	is_new_ = static_cast<bool>(file_);
	if (!file_ && errno == EEXIST) // With O_CREAT, fs.protected_regular applies.
		file_ = Fd(::open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
	struct stat status {};
	if (!file_ || fstat(file_.get(), &status) != 0)
		return std::unexpected(system_error("create", path_, errno));
	is_regular_ = S_ISREG(status.st_mode);
	return {};
}

Result<bool> CaptureFile::write(std::string_view blocks)
{
	const auto cut_off_rest = [&] { return !is_regular_ || ftruncate(file_.get(), written_bytes_) == 0; };
	if (written_bytes_ == 0 && !cut_off_rest())
		return std::unexpected(system_error("truncate", path_, errno));
	for (std::string_view rest = blocks; !rest.empty();) {
		const ssize_t count = ::write(file_ ? file_.get() : STDOUT_FILENO, rest.data(), rest.size());
		if (count >= 0) {
			rest.remove_prefix(static_cast<std::size_t>(count));
		} else if (errno == EPIPE) {
			return false;
		} else if (errno != EINTR) {
			const Error error = system_error("write", file_ ? path_ : "standard output", errno);
			(void)cut_off_rest();
			return std::unexpected(error);
		}
	}
	written_bytes_ += static_cast<off_t>(blocks.size());
	return true;
}

} // namespace neuwerk::cli
