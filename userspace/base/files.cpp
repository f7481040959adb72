// The few file operations that durable state needs, over POSIX.
#include "base/files.h"

#include "base/delegated_files.h"
#include "base/fd.h"
#include "base/read_limit.h"
#include "base/text.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdio>
#include <system_error>

namespace neuwerk {

Error system_error(std::string_view what, std::string_view object, int error_number)
{
	ErrorKind kind = ErrorKind::internal;
	if (error_number == ENOENT)
		kind = ErrorKind::not_found;
	if (error_number == EACCES || error_number == EPERM)
		kind = ErrorKind::forbidden;
	if (error_number == ENOSPC || error_number == EDQUOT)
		kind = ErrorKind::resource_exhausted;
	const char *cause = error_number == EROFS
				    ? " (a disk that failed, or a path that the sandbox of the service "
				      "does not list: ReadWritePaths= in `systemctl edit neuwerkd`)"
				    : "";
	return {kind, text(what, ": ", object, ": ", std::generic_category().message(error_number), cause)};
}

Result<std::string> SystemFiles::read(const std::string &path)
{
	const Fd file = open_file(path, FilePurpose::read);
	if (!file)
		return std::unexpected(system_error("open", path, errno));
	return read_to_end(file.get(), path);
}

Result<> SystemFiles::write_synced(const std::string &path, std::string_view content)
{
	const Fd file = open_file(path, FilePurpose::replace);
	if (!file)
		return std::unexpected(system_error("create", path, errno));
	while (!content.empty()) {
		const ssize_t count = write(file.get(), content.data(), content.size());
		if (count < 0 && errno == EINTR)
			continue;
		if (count < 0)
			return std::unexpected(system_error("write", path, errno));
		content.remove_prefix(static_cast<std::size_t>(count));
	}
	if (fsync(file.get()) != 0)
		return std::unexpected(system_error("fsync", path, errno));
	return {};
}

Result<> SystemFiles::rename(const std::string &from, const std::string &to)
{
	if (!change_file(FileChange::rename, from, to))
		return std::unexpected(system_error("rename", text(from, " to ", to), errno));
	return {};
}

Result<> SystemFiles::remove(const std::string &path)
{
	if (!change_file(FileChange::remove, path) && errno != ENOENT)
		return std::unexpected(system_error("remove", path, errno));
	return {};
}

Result<> SystemFiles::sync_directory(const std::string &path)
{
	if (!change_file(FileChange::sync_directory, path))
		return std::unexpected(system_error("fsync", path, errno));
	return {};
}

Result<> make_directories(const std::string &path)
{
	for (std::size_t end = path.find('/', 1);; end = path.find('/', end + 1)) {
		const std::string part = path.substr(0, end);
		if (!change_file(FileChange::make_directory, part) && errno != EEXIST)
			return std::unexpected(system_error("create directory", part, errno));
		if (end == std::string::npos)
			return {};
	}
}

std::string directory_of(const std::string &path)
{
	const std::size_t slash = path.rfind('/');
	if (slash == std::string::npos)
		return ".";
	return slash == 0 ? "/" : path.substr(0, slash);
}

Result<> set_mode(const std::string &path, mode_t mode)
{
	if (mode == 0600 ? !change_file(FileChange::make_private, path) : chmod(path.c_str(), mode) != 0)
		return std::unexpected(system_error("chmod", path, errno));
	return {};
}

namespace {

constexpr mode_t created_mode = 0600; // by write_synced()

// Durable, as the content is: the file gets its name only afterwards.
Result<> set_mode_synced(const std::string &path, mode_t mode)
{
	const Fd file = open_file(path, FilePurpose::read);
	if (!file)
		return std::unexpected(system_error("open", path, errno));
	if (fchmod(file.get(), mode) != 0)
		return std::unexpected(system_error("chmod", path, errno));
	if (fsync(file.get()) != 0)
		return std::unexpected(system_error("fsync", path, errno));
	return {};
}

} // namespace

Result<> write_whole(Files &files, const std::string &path, std::string_view content, mode_t mode)
{
	const std::string unfinished = path + ".new";
	// A leftover of a crash may have another mode, which creating it anew would keep.
	auto written = files.remove(unfinished);
	if (written)
		written = files.write_synced(unfinished, content);
	if (written && mode != created_mode)
		written = set_mode_synced(unfinished, mode);
	if (written)
		written = files.rename(unfinished, path);
	if (!written) {
		(void)files.remove(unfinished);
		return written;
	}
	return files.sync_directory(directory_of(path));
}

bool holds_nothing(std::string_view content)
{
	return content.find_first_not_of(std::string_view(" \t\r\n\0", 5)) == std::string_view::npos;
}

Result<> make_private_directory(const std::string &path)
{
	if (auto made = make_directories(path); !made)
		return made;
	return set_mode(path, 0700);
}

} // namespace neuwerk
