// Builds netlink requests, exchanges them with the kernel, and reads the attributes of its messages.
#pragma once

#include "base/fd.h"
#include "base/ip.h"
#include "base/result.h"

#include <linux/netlink.h>

#include <array>
#include <concepts>
#include <cstring>
#include <functional>
#include <optional>
#include <string_view>

namespace neuwerk::netlink {

// Copies a kernel structure from the start of `bytes`. Missing bytes are zero.
template <typename Value>
[[nodiscard]] Value read_as(std::string_view bytes)
{
	Value value{};
	bytes.copy(reinterpret_cast<char *>(&value), sizeof value);
	return value;
}

// The result is unspecified unless there are 4 or 16 bytes.
[[nodiscard]] Address address_of(std::string_view bytes);

struct Attributes {
	std::string_view bytes;

	[[nodiscard]] std::optional<std::string_view> find(std::uint16_t type) const;
	// Returns nothing if the attribute is absent or has another size.
	template <typename Value>
	[[nodiscard]] std::optional<Value> get(std::uint16_t type) const
	{
		const std::string_view found = payload(type);
		return found.size() == sizeof(Value) ? std::optional(read_as<Value>(found)) : std::nullopt;
	}
	// These return an empty value for an absent attribute.
	[[nodiscard]] std::string_view payload(std::uint16_t type) const;
	[[nodiscard]] std::string_view text(std::uint16_t type) const;
	[[nodiscard]] std::uint32_t u32(std::uint16_t type) const;
};

// Points into a receive buffer, and is valid only during the callback. `Body` is the structure before the
// attributes, such as rtmsg.
struct Message {
	std::uint16_t type;
	std::string_view payload;

	template <typename Body>
	[[nodiscard]] Body body() const
	{
		return read_as<Body>(payload);
	}
	template <typename Body>
	[[nodiscard]] Attributes attributes() const
	{
		return {payload.substr(std::min<std::size_t>(payload.size(), NLMSG_ALIGN(sizeof(Body))))};
	}
};
using OnMessage = std::function<void(const Message &)>;

class Request {
public:
	static constexpr std::size_t limit_bytes = 256; // A longer request fails with EMSGSIZE.

	template <typename Body>
	Request(std::uint16_t type, std::uint16_t flags, const Body &body)
	{
		static_assert(NLMSG_SPACE(sizeof body) <= limit_bytes);
		message_.header = {NLMSG_SPACE(sizeof body), type, flags, 0, 0};
		std::memcpy(message_.payload.data(), &body, sizeof body);
	}

	Request &put(std::uint16_t type, std::integral auto number)
	{
		return put(type, &number, sizeof number);
	}
	Request &put(std::uint16_t type, const Address &address);
	Request &put(std::uint16_t type, const std::string &text);

private:
	friend class Socket;
	Request &put(std::uint16_t type, const void *payload, std::size_t bytes);

	struct {
		nlmsghdr header;
		std::array<char, limit_bytes - sizeof(nlmsghdr)> payload;
	} message_{};
	bool fits_ = true;
};

// Returns the bit of a notification group, such as RTNLGRP_LINK, for Socket::open().
[[nodiscard]] constexpr std::uint32_t group_bit(unsigned group)
{
	return 1U << (group - 1);
}

// Serves one thread, and does not allocate.
class Socket {
public:
	// `groups` is the bit mask of the notifications to receive.
	[[nodiscard]] static Result<Socket> open(int protocol = NETLINK_ROUTE, std::uint32_t groups = 0);

	// Passes on each message of the reply, and returns 0 or an error number. The kernel replies during
	// the send, so the call does not wait. A request that changes something must come without
	// `on_message`.
	int ask(Request request, const OnMessage &on_message = {}, const bool &is_done = false);

	// Reads queued notifications without waiting. Returns false if the kernel has dropped some.
	bool drain(int limit_datagrams, const OnMessage &on_message = {});

	[[nodiscard]] int fd() const
	{
		return fd_.get();
	}

private:
	Fd fd_;
	std::uint32_t sequence_ = 0;
};

// The following functions open a route socket for one request. The first two fail only if that is
// impossible, and otherwise return 0 or the kernel's error number.
Result<int> ask(const Request &request, const OnMessage &on_message = {});

// The kernel lists only the entries that match the request. `on_message` may set `is_done` to end the dump.
[[nodiscard]] Result<int> dump_matching(const Request &request, const OnMessage &on_message,
					const bool &is_done = false);

// Returns false for a `tolerated` error number. Any other error names `action` and `object`.
[[nodiscard]] Result<bool> change(const Request &request, std::initializer_list<int> tolerated,
				  const char *action, const std::string &object);

} // namespace neuwerk::netlink
