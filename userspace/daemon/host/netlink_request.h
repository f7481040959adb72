// One question to the kernel's route socket over libmnl: for the files of this room that read its tables.
#pragma once

#include "base/files.h"
#include "base/result.h"
#include "base/ip.h"

#include <libmnl/libmnl.h>

#include <linux/netlink.h>
#include <linux/rtnetlink.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace neuwerk::daemon::netlink {

// The header, what its kind wants behind it, and the attributes that the caller puts.
class Request {
public:
	static constexpr unsigned sequence = 1; // one request per socket

	Request(std::uint16_t type, std::uint16_t flags)
	{
		header_ = mnl_nlmsg_put_header(room_.data());
		header_->nlmsg_type = type;
		header_->nlmsg_flags = static_cast<std::uint16_t>(NLM_F_REQUEST | flags);
		header_->nlmsg_seq = sequence;
	}
	Request(const Request &) = delete;
	Request &operator=(const Request &) = delete;

	// Zeroed: ifinfomsg, ifaddrmsg, rtmsg or ndmsg.
	template <typename Body>
	[[nodiscard]] Body &body()
	{
		return *static_cast<Body *>(mnl_nlmsg_put_extra_header(header_, sizeof(Body)));
	}
	[[nodiscard]] nlmsghdr *header()
	{
		return header_;
	}
	void put(std::uint16_t type, const Address &address);

private:
	alignas(nlmsghdr) std::array<char, 256> room_{};
	nlmsghdr *header_;
};

// Hands every message of the answer to `read`, which may end it with MNL_CB_STOP; 0 or the kernel's error
// number. Fails only when nobody could be asked. `is_strict`: the kernel sends what the body and the
// attributes of a dump name, and nothing else; an old one sends all.
[[nodiscard]] Result<int> ask(Request &request, mnl_cb_t read, void *data, bool is_strict = false);

// Of the version that its length tells.
[[nodiscard]] Address address_in(const nlattr *attribute);

// RTA_GATEWAY, or RTA_VIA for the IPv6 gateway of an IPv4 route (RFC 8950).
[[nodiscard]] bool is_gateway(const nlattr *attribute);
[[nodiscard]] Address gateway_in(const nlattr *attribute);

// libmnl's own macro for this is C only.
template <typename Visit>
void for_each_attribute(const void *begin, const void *end, Visit visit)
{
	const auto *attribute = static_cast<const nlattr *>(begin);
	while (mnl_attr_ok(attribute, static_cast<int>(static_cast<const char *>(end) -
						       reinterpret_cast<const char *>(attribute)))) {
		visit(attribute);
		attribute = mnl_attr_next(attribute);
	}
}

template <typename Visit>
void for_each_attribute(const nlmsghdr *message, std::size_t header_bytes, Visit visit)
{
	for_each_attribute(mnl_nlmsg_get_payload_offset(message, header_bytes),
			   mnl_nlmsg_get_payload_tail(message), visit);
}

} // namespace neuwerk::daemon::netlink
