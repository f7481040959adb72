// Passes descriptors with SCM_RIGHTS.
#include "sandbox/sudo_socket.h"

#include <array>
#include <cstring>

namespace neuwerk::cli {

namespace {

struct DescriptorMessage {
	explicit DescriptorMessage(int given = 0) : number(given)
	{
		header.msg_iov = &data;
		header.msg_iovlen = 1;
		header.msg_control = control.data();
		header.msg_controllen = control.size();
	}
	DescriptorMessage(const DescriptorMessage &) = delete;

	int number;
	iovec data{&number, sizeof number};
	alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control{};
	msghdr header{};
};

} // namespace

bool send_descriptor(const Fd &socket, int number, int descriptor)
{
	DescriptorMessage message(number);
	cmsghdr *rights = CMSG_FIRSTHDR(&message.header);
	rights->cmsg_level = SOL_SOCKET;
	rights->cmsg_type = SCM_RIGHTS;
	rights->cmsg_len = CMSG_LEN(sizeof descriptor);
	std::memcpy(CMSG_DATA(rights), &descriptor, sizeof descriptor);
	return sendmsg(socket.get(), &message.header, MSG_NOSIGNAL) > 0;
}

std::pair<int, Fd> receive_descriptor(const Fd &socket)
{
	DescriptorMessage message;
	const bool has_come = recvmsg(socket.get(), &message.header, MSG_CMSG_CLOEXEC) > 0;
	int descriptor = -1;
	if (const cmsghdr *rights = has_come ? CMSG_FIRSTHDR(&message.header) : nullptr;
	    rights != nullptr && rights->cmsg_type == SCM_RIGHTS)
		std::memcpy(&descriptor, CMSG_DATA(rights), sizeof descriptor);
	return {message.number, Fd(descriptor)};
}

ucred peer_of(const Fd &socket)
{
	ucred peer{0, static_cast<uid_t>(-1), 0};
	socklen_t size = sizeof peer;
	(void)getsockopt(socket.get(), SOL_SOCKET, SO_PEERCRED, &peer, &size);
	return peer;
}

} // namespace neuwerk::cli
