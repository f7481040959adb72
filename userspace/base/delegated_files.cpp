// Tries each operation directly, and then with the delegate.
#include "base/delegated_files.h"

#include "base/read_limit.h"
#include "base/text.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstdio>
#include <system_error>

namespace neuwerk {

namespace {

FileDelegate file_delegate{};

bool may_delegate()
{
	return file_delegate.open && (errno == EACCES || errno == EPERM);
}

} // namespace

void set_file_delegate(const FileDelegate &delegate)
{
	file_delegate = delegate;
}

int open_flags_of(FilePurpose purpose)
{
	switch (purpose) {
	case FilePurpose::read:
		return O_CLOEXEC | O_RDONLY;
	case FilePurpose::replace:
		return O_CLOEXEC | O_WRONLY | O_CREAT | O_TRUNC;
	case FilePurpose::append:
		return O_CLOEXEC | O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY;
	default:
		return O_CLOEXEC | O_PATH;
	}
}

Fd open_file(const std::string &path, FilePurpose purpose)
{
	Fd file(open(path.c_str(), open_flags_of(purpose), purpose == FilePurpose::append ? 0640 : 0600));
	return file || !may_delegate() ? std::move(file) : file_delegate.open(path, purpose);
}

bool change_file_at(int directory, FileChange change, const std::string &path, const std::string &new_path)
{
	switch (change) {
	case FileChange::remove:
		return unlinkat(directory, path.c_str(), 0) == 0;
	case FileChange::rename:
		return renameat(directory, path.c_str(), directory, new_path.c_str()) == 0;
	case FileChange::make_directory:
		return mkdirat(directory, path.c_str(), 0755) == 0;
	case FileChange::sync_directory: {
		const Fd opened(openat(directory, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
		// Some network file systems order names by themselves, and answer EINVAL.
		return opened && (fsync(opened.get()) == 0 || errno == EINVAL);
	}
	case FileChange::make_private:
		return fchmodat(directory, path.c_str(), 0600, 0) == 0;
	}
	errno = EINVAL;
	return false;
}

bool change_file(FileChange change, const std::string &path, const std::string &new_path)
{
	return change_file_at(AT_FDCWD, change, path, new_path) ||
	       (may_delegate() && file_delegate.change(change, path, new_path));
}

bool stat_file(const std::string &path, struct stat &status)
{
	const Fd file = open_file(path, FilePurpose::inspect);
	return file && fstat(file.get(), &status) == 0;
}

bool file_exists(const std::string &path)
{
	return static_cast<bool>(open_file(path, FilePurpose::inspect));
}

Result<> bind_private_socket(int socket, const std::string &path)
{
	const auto refused = [](std::string why) { return fail(ErrorKind::unavailable, std::move(why)); };
	sockaddr_un address{.sun_family = AF_UNIX};
	const auto *generic = reinterpret_cast<const sockaddr *>(&address);
	if (path.size() >= sizeof address.sun_path)
		return refused(text("the path is longer than ", sizeof address.sun_path - 1, " bytes"));
	if (file_delegate.bind)
		return file_delegate.bind(socket, path);
	path.copy(address.sun_path, path.size());
	if (struct stat found{}; lstat(path.c_str(), &found) == 0) {
		if (!S_ISSOCK(found.st_mode))
			return refused("the path exists and is not a socket");
		const Fd probe(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
		if (connect(probe.get(), generic, sizeof address) == 0 || errno == EAGAIN)
			return refused("another process serves it");
		(void)unlink(path.c_str());
	}
	// The file takes its mode from the socket.
	if (fchmod(socket, 0600) != 0 || bind(socket, generic, sizeof address) != 0)
		return refused(std::generic_category().message(errno));
	return {};
}

ReadablePath::ReadablePath(const std::string &path) : path_(path)
{
	if (faccessat(AT_FDCWD, path.c_str(), R_OK, AT_EACCESS) == 0 || !may_delegate())
		return;
	const Fd file = file_delegate.open(path, FilePurpose::read);
	const auto content = read_to_end(file.get(), path);
	copy_ = Fd(memfd_create("copy", MFD_CLOEXEC));
	if (content && write(copy_.get(), content->data(), content->size()) == std::ssize(*content))
		path_ = text("/proc/self/fd/", copy_.get());
}

} // namespace neuwerk
