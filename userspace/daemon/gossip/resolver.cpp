// The adapter of c-ares: a channel for each question, so that resolv.conf is read anew.
#include "daemon/gossip/resolver.h"

#include "base/text.h"

#include <ares.h>
#include <arpa/nameser.h>
#include <poll.h>

namespace neuwerk::daemon {

namespace {

constexpr int attempt_limit_ms = 1000, attempt_count = 2, poll_period_ms = 50;

template <typename Item>
struct Pending {
	std::optional<int> status;
	std::vector<Item> items;
};

void drive(ares_channel channel)
{
	std::array<ares_socket_t, ARES_GETSOCK_MAXNUM> sockets{};
	const auto bits = static_cast<unsigned>(ares_getsock(channel, sockets.data(), ARES_GETSOCK_MAXNUM));
	std::vector<pollfd> waited;
	for (unsigned i = 0; i < sockets.size(); i++)
		if (const int events =
			    (bits >> i & 1 ? POLLIN : 0) | (bits >> (i + sockets.size()) & 1 ? POLLOUT : 0))
			waited.push_back({sockets.at(i), static_cast<short>(events), 0});
	poll(waited.data(), waited.size(), poll_period_ms);
	for (const pollfd &each : waited)
		ares_process_fd(channel, each.revents & ~POLLOUT ? each.fd : ARES_SOCKET_BAD,
				each.revents & POLLOUT ? each.fd : ARES_SOCKET_BAD);
	ares_process_fd(channel, ARES_SOCKET_BAD, ARES_SOCKET_BAD); // timeouts
}

template <typename Item>
Result<std::vector<Item>> ask(const Resolver &resolver, const std::string &name,
			      void (*begin)(ares_channel, const char *, Pending<Item> *))
{
	Pending<Item> pending;
	ares_options options{};
	options.timeout = attempt_limit_ms;
	options.tries = attempt_count;
	ares_channel channel = nullptr;
	if (const int status = ares_init_options(&channel, &options, ARES_OPT_TIMEOUTMS | ARES_OPT_TRIES);
	    status != ARES_SUCCESS)
		return fail(ErrorKind::unavailable, text("DNS: ", ares_strerror(status)));
	if (resolver.server)
		ares_set_servers_ports_csv(channel, format_endpoint(*resolver.server).c_str());
	begin(channel, name.c_str(), &pending);
	while (!pending.status && !resolver.stop.stop_requested())
		drive(channel);
	ares_destroy(channel);
	if (pending.items.empty())
		return fail(ErrorKind::unavailable,
			    text("DNS: ", name, ": ",
				 ares_strerror(pending.status == ARES_SUCCESS
						       ? ARES_ENODATA
						       : pending.status.value_or(ARES_ECANCELLED))));
	return std::move(pending.items);
}

void take_addresses(void *context, int status, int, ares_addrinfo *answer)
{
	auto &pending = *static_cast<Pending<Address> *>(context);
	pending.status = status;
	if (!answer)
		return;
	for (const ares_addrinfo_node *node = answer->nodes; node; node = node->ai_next)
		if (const auto address = address_of(node->ai_addr))
			pending.items.push_back(*address);
	ares_freeaddrinfo(answer);
}

void take_servers(void *context, int status, int, unsigned char *message, int bytes)
{
	auto &pending = *static_cast<Pending<FabricAddress> *>(context);
	ares_srv_reply *first = nullptr;
	pending.status = status == ARES_SUCCESS ? ares_parse_srv_reply(message, bytes, &first) : status;
	for (const ares_srv_reply *server = first; server; server = server->next)
		if (server->host[0] != '\0' && server->port != 0)
			pending.items.push_back({server->host, server->port});
	ares_free_data(first);
}

} // namespace

Result<std::vector<Address>> Resolver::addresses_of(const std::string &host) const
{
	if (const auto address = parse_address(host))
		return std::vector{*address};
	return ask<Address>(
		*this, host, [](ares_channel channel, const char *name, Pending<Address> *pending) {
			const ares_addrinfo_hints hints{ARES_AI_NOSORT, AF_UNSPEC, SOCK_STREAM, 0};
			ares_getaddrinfo(channel, name, nullptr, &hints, take_addresses, pending);
		});
}

Result<std::vector<FabricAddress>> Resolver::servers_of(const std::string &service) const
{
	return ask<FabricAddress>(
		*this, service, [](ares_channel channel, const char *name, Pending<FabricAddress> *pending) {
			ares_search(channel, name, ns_c_in, ns_t_srv, take_servers, pending);
		});
}

} // namespace neuwerk::daemon
