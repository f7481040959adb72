// Gives each request its own socket for the reply, so that threads share one connection without a lock.
#include "base/helper/helper.h"

#include "base/text.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <mutex>

namespace neuwerk::helper {

namespace {

int helper_socket = -1;

Fd open_by_helper(const std::string &path, FilePurpose purpose)
{
	OpenedFile opened = call(OpenFile{path, purpose}).value_or(OpenedFile{Fd(), EACCES});
	errno = opened.error;
	return std::move(opened.file);
}

bool change_by_helper(FileChange change, const std::string &path, const std::string &new_path)
{
	errno = call(ChangeFile{change, path, new_path}).value_or(EACCES);
	return errno == 0;
}

Result<> bind_by_helper(int socket, const std::string &)
{
	return call(BindApiSocket{Fd(dup(socket))});
}

} // namespace

void connect(int socket)
{
	helper_socket = socket;
	set_file_delegate({open_by_helper, change_by_helper, bind_by_helper});
}

bool is_connected()
{
	return helper_socket >= 0;
}

int connected_socket()
{
	return helper_socket;
}

Message exchange(const Request &request)
{
	std::array<int, 2> ends{};
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
		return {};
	const Fd own(ends[0]);
	Fd other(ends[1]);
	Encoder message = encode_request(request);
	message.descriptors.insert(message.descriptors.begin(), other.get());
	if (!send_message(helper_socket, message))
		return {};
	other.reset();
	Message reply;
	while (receive_part(own.get(), reply)) {
	}
	return reply;
}

std::string pins_of(const std::string &bpffs)
{
	static std::mutex mutex;
	static Fd directory;
	const std::scoped_lock lock(mutex);
	if (!directory && is_connected())
		directory = call(OpenPins{}).value_or(Fd());
	return directory ? text("/proc/self/fd/", directory.get()) : bpffs;
}

} // namespace neuwerk::helper
