// Chooses the connections for the parent, and makes the CONNECT request (RFC 9110 §9.3.6).
#include "proxy/parent.h"

#include "base/address.h"
#include "base/host_name.h"
#include "base/text.h"
#include "policy/hosts/hosts.h"
#include "proxy/protocols/limits.h"

#include <sys/socket.h>

#include <algorithm>

namespace neuwerk::proxy {

bool uses_parent(const Settings &settings, std::string_view name, const Address &server)
{
	const auto has_name = [&](const std::string &entry) {
		return !name.empty() && hosts::covers(entry, name);
	};
	const auto has_address = [&](const Network &network) { return network.contains(server); };
	return settings.parent && !settings.is_internal(server) &&
	       std::ranges::none_of(settings.parent->except_hosts, has_name) &&
	       std::ranges::none_of(settings.parent->except_networks, has_address);
}

std::string authority_of(std::string_view name, const Endpoint &server)
{
	return parse_host_name(name) ? text(name, ':', server.port) : format_endpoint(server);
}

Result<std::unique_ptr<ParentHandshake>> ParentHandshake::make(const Parent &parent, Turn turn,
							       std::string_view authority)
{
	if (parent.endpoints.empty())
		return fail(ErrorKind::unavailable, "the name of the parent proxy has not been resolved");
	auto made = std::make_unique<ParentHandshake>();
	made->index_ = *turn % parent.endpoints.size();
	made->endpoint = parent.endpoints[made->index_];
	made->turn_ = std::move(turn);
	if (!authority.empty())
		made->request_ = text("CONNECT ", authority, " HTTP/1.1\r\nHost: ", authority,
				      parent.authorization.empty() ? "" : "\r\nProxy-Authorization: ",
				      parent.authorization, "\r\n\r\n");
	return made;
}

ParentHandshake::~ParentHandshake()
{
	if (!is_connected_)
		*turn_ = index_ + 1;
}

// The request fits into the buffer of a new socket.
Result<bool> ParentHandshake::advance(Socket &socket)
{
	const bool is_first = !std::exchange(is_connected_, true);
	if (request_.empty())
		return true;
	if (is_first &&
	    send(socket.fd(), request_.data(), request_.size(), MSG_NOSIGNAL) != std::ssize(request_))
		return fail(ErrorKind::unavailable, "the parent proxy closed the connection");
	return socket.waits(Socket::reading) ? false : read_response(socket);
}

Result<bool> ParentHandshake::read_response(Socket &socket)
{
	constexpr std::size_t status_offset = 9; // after "HTTP/1.1 "
	const auto is_complete = [&] { return response_.ends_with("\n\r\n") || response_.ends_with("\n\n"); };
	std::array<char, 1024> bytes{};
	const ssize_t count = recv(socket.fd(), bytes.data(), bytes.size(), MSG_PEEK);
	if (count == 0 || (count < 0 && errno != EAGAIN && errno != EINTR))
		return fail(ErrorKind::unavailable, "the parent proxy closed the connection");
	std::size_t used = 0;
	while (std::cmp_less(used, count) && !is_complete())
		response_ += bytes[used++];
	(void)recv(socket.fd(), bytes.data(), used, 0);
	if (response_.size() > head_limit_bytes ||
	    (response_.size() > status_offset ? !response_.starts_with("HTTP/1.") : is_complete()))
		return fail(ErrorKind::unavailable, "the parent proxy does not speak HTTP");
	if (!is_complete()) {
		socket.wait(Socket::reading);
		return false;
	}
	const std::string status = response_.substr(status_offset, 3);
	if (!status.starts_with('2'))
		return fail(ErrorKind::unavailable,
			    text("the parent proxy answered ", status,
				 status == "407" ? ": check proxy.parent.password" : ""));
	return true;
}

} // namespace neuwerk::proxy
