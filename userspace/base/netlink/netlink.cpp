// Implements netlink.h with libmnl.
#include "base/netlink/netlink.h"

#include "base/files.h"

#include <libmnl/libmnl.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <span>

namespace neuwerk::netlink {

namespace {

// Holds the largest datagram of a dump, whatever the page size.
struct Datagram {
	alignas(nlmsghdr) std::array<char, 32768> buffer;
	std::size_t bytes;

	// Returns 0 or an error number.
	int receive(int fd, int flags)
	{
		const ssize_t count =
			TEMP_FAILURE_RETRY(recv(fd, buffer.data(), buffer.size(), flags | MSG_TRUNC));
		if (count < 0)
			return errno;
		bytes = static_cast<std::size_t>(count);
		return bytes > buffer.size() ? ENOBUFS : 0;
	}

	// Returns one of MNL_CB_*, and sets errno with MNL_CB_ERROR.
	int deliver(const OnMessage &on_message, const bool &is_done) const
	{
		auto step = [&](const nlmsghdr *header) {
			if (on_message)
				on_message({header->nlmsg_type,
					    {static_cast<const char *>(mnl_nlmsg_get_payload(header)),
					     mnl_nlmsg_get_payload_len(header)}});
			return is_done ? MNL_CB_STOP : MNL_CB_OK;
		};
		const mnl_cb_t call = [](const nlmsghdr *header, void *data) {
			return (*static_cast<decltype(step) *>(data))(header);
		};
		return mnl_cb_run(buffer.data(), bytes, 0, 0, call, &step);
	}
};

} // namespace

Address address_of(std::string_view bytes)
{
	Address::Bytes address = Address().bytes();
	if (bytes.size() == 4 || bytes.size() == address.size())
		std::ranges::copy_backward(bytes, address.end());
	return Address(address);
}

std::optional<std::string_view> Attributes::find(std::uint16_t type) const
{
	for (std::string_view rest = bytes; rest.size() >= sizeof(nlattr);) {
		const auto header = read_as<nlattr>(rest);
		if (header.nla_len < sizeof header || header.nla_len > rest.size())
			break;
		if ((header.nla_type & NLA_TYPE_MASK) == type)
			return rest.substr(sizeof header, header.nla_len - sizeof header);
		rest.remove_prefix(std::min<std::size_t>(rest.size(), NLMSG_ALIGN(header.nla_len)));
	}
	return std::nullopt;
}

std::string_view Attributes::payload(std::uint16_t type) const
{
	return find(type).value_or("");
}

std::string_view Attributes::text(std::uint16_t type) const
{
	const std::string_view terminated = payload(type);
	return terminated.substr(0, terminated.find('\0'));
}

std::uint32_t Attributes::u32(std::uint16_t type) const
{
	return get<std::uint32_t>(type).value_or(0);
}

Request &Request::put(std::uint16_t type, const void *payload, std::size_t bytes)
{
	fits_ = fits_ && mnl_attr_put_check(&message_.header, limit_bytes, type, bytes, payload);
	return *this;
}

Request &Request::put(std::uint16_t type, const Address &address)
{
	const auto bytes = std::span(address.bytes()).last(address.bit_count() / 8);
	return put(type, bytes.data(), bytes.size());
}

Request &Request::put(std::uint16_t type, const std::string &text)
{
	return put(type, text.c_str(), text.size() + 1);
}

Result<Socket> Socket::open(int protocol, std::uint32_t groups)
{
	Socket opened;
	opened.fd_ = Fd(socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, protocol));
	const sockaddr_nl local{.nl_family = AF_NETLINK, .nl_groups = groups};
	if (!opened.fd_ || bind(opened.fd(), reinterpret_cast<const sockaddr *>(&local), sizeof local) != 0)
		return std::unexpected(system_error("netlink", "socket", errno));
	return opened;
}

int Socket::ask(Request request, const OnMessage &on_message, const bool &is_done)
{
	if (!request.fits_)
		return EMSGSIZE;
	nlmsghdr &header = request.message_.header;
	// The kernel reports the success of a change only on request.
	header.nlmsg_flags |= on_message ? NLM_F_REQUEST : NLM_F_REQUEST | NLM_F_ACK;
	header.nlmsg_seq = ++sequence_;
	if (send(fd(), &request.message_, header.nlmsg_len, 0) < 0)
		return errno;
	for (Datagram datagram;;) {
		if (const int error = datagram.receive(fd(), 0))
			return error;
		if (read_as<nlmsghdr>({datagram.buffer.data(), datagram.bytes}).nlmsg_seq != sequence_)
			continue; // An earlier call left it unread.
		const int outcome = datagram.deliver(on_message, is_done);
		if (outcome == MNL_CB_ERROR)
			return errno;
		if (outcome == MNL_CB_STOP || !(header.nlmsg_flags & (NLM_F_DUMP | NLM_F_ACK)))
			return 0;
	}
}

bool Socket::drain(int limit_datagrams, const OnMessage &on_message)
{
	bool is_complete = true;
	Datagram datagram;
	for (int i = 0; i < limit_datagrams; i++) {
		const int error = datagram.receive(fd(), MSG_DONTWAIT);
		if (error == 0)
			datagram.deliver(on_message, false);
		else if (error == ENOBUFS)
			is_complete = false;
		else
			break;
	}
	return is_complete;
}

Result<int> ask(const Request &request, const OnMessage &on_message)
{
	return Socket::open().transform([&](Socket socket) { return socket.ask(request, on_message); });
}

Result<int> dump_matching(const Request &request, const OnMessage &on_message, const bool &is_done)
{
	return Socket::open().transform([&](Socket socket) {
		const int on = 1;
		(void)setsockopt(socket.fd(), SOL_NETLINK, NETLINK_GET_STRICT_CHK, &on, sizeof on);
		return socket.ask(request, on_message, is_done);
	});
}

Result<bool> change(const Request &request, std::initializer_list<int> tolerated, const char *action,
		    const std::string &object)
{
	const auto error = NW_TRY(ask(request));
	if (error != 0 && std::ranges::count(tolerated, error) == 0)
		return std::unexpected(system_error(action, object, error));
	return error == 0;
}

} // namespace neuwerk::netlink
