// Selects the type of a request by its first byte, and passes descriptors over Unix sockets.
#include "base/helper/wire.h"

#include <sys/socket.h>

#include <array>
#include <cerrno>

namespace neuwerk::helper {

namespace {

struct alignas(cmsghdr) ControlBuffer {
	std::array<char, CMSG_SPACE(descriptor_limit_count * sizeof(int))> bytes{};
};

template <std::size_t... indexes>
std::optional<Request> decode_as(std::size_t index, Decoder &decoder, std::index_sequence<indexes...>)
{
	std::optional<Request> request;
	((index == indexes
		  ? (void)request.emplace(decoder.get<std::variant_alternative_t<indexes, Request>>())
		  : void()),
	 ...);
	return request;
}

} // namespace

Encoder encode_request(const Request &request)
{
	Encoder encoder;
	encoder.put(static_cast<std::uint8_t>(request.index()));
	std::visit([&](const auto &fields) { encoder.put(fields); }, request);
	return encoder;
}

std::optional<Request> decode_request(std::string_view bytes, std::span<Fd> descriptors)
{
	Decoder decoder(bytes, descriptors);
	const auto index = decoder.get<std::uint8_t>();
	auto request = decode_as(index, decoder, std::make_index_sequence<std::variant_size_v<Request>>());
	return decoder.is_complete() ? std::move(request) : std::nullopt;
}

bool send_message(int socket, const Encoder &message)
{
	if (message.descriptors.size() > descriptor_limit_count)
		return false;
	ControlBuffer control;
	const std::size_t descriptor_bytes = message.descriptors.size() * sizeof(int);
	iovec part{};
	msghdr header{.msg_iov = &part, .msg_iovlen = 1, .msg_control = &control};
	header.msg_controllen = descriptor_bytes == 0 ? 0 : CMSG_SPACE(descriptor_bytes);
	if (cmsghdr *rights = CMSG_FIRSTHDR(&header)) {
		*rights = {CMSG_LEN(descriptor_bytes), SOL_SOCKET, SCM_RIGHTS};
		std::memcpy(CMSG_DATA(rights), message.descriptors.data(), descriptor_bytes);
	}
	for (std::string_view rest = message.bytes; !rest.empty(); header.msg_controllen = 0) {
		part = {const_cast<char *>(rest.data()), rest.size()};
		const ssize_t sent = TEMP_FAILURE_RETRY(sendmsg(socket, &header, MSG_NOSIGNAL));
		if (sent < 0)
			return false;
		rest.remove_prefix(static_cast<std::size_t>(sent));
	}
	return true;
}

bool receive_part(int socket, Message &message)
{
	std::array<char, datagram_limit_bytes> buffer; // NOLINT(cppcoreguidelines-pro-type-member-init)
	ControlBuffer control;
	iovec part{buffer.data(), buffer.size()};
	msghdr header{
		.msg_iov = &part, .msg_iovlen = 1, .msg_control = &control, .msg_controllen = sizeof control};
	const ssize_t bytes = TEMP_FAILURE_RETRY(recvmsg(socket, &header, MSG_CMSG_CLOEXEC));
	if (bytes < 0)
		return false;
	if (const cmsghdr *rights = CMSG_FIRSTHDR(&header); rights && rights->cmsg_type == SCM_RIGHTS)
		for (std::size_t at = 0; CMSG_LEN(at) < rights->cmsg_len; at += sizeof(int)) {
			int descriptor = -1;
			std::memcpy(&descriptor, CMSG_DATA(rights) + at, sizeof descriptor);
			message.descriptors.emplace_back(descriptor);
		}
	if (!(header.msg_flags & MSG_TRUNC))
		message.bytes.append(buffer.data(), static_cast<std::size_t>(bytes));
	return bytes != 0;
}

} // namespace neuwerk::helper
