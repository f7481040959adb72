// Wraps c-ares. Each lookup has its own channel, so that changes of resolv.conf take effect.
#include "base/resolver/resolver.h"

#include "base/address.h"
#include "base/text.h"

#include <ares.h>
#include <arpa/nameser.h>
#include <netdb.h>
#include <poll.h>

#include <algorithm>

namespace neuwerk::resolver {

namespace {

constexpr int attempt_count = 2, poll_period_ms = 50;

template <typename Item>
struct Pending {
	std::optional<int> status;
	std::vector<Item> items;

	Result<std::vector<Item>> result(std::string_view name) &&
	{
		if (!items.empty())
			return std::move(items);
		const int cause = status == ARES_SUCCESS ? ARES_ENODATA : status.value_or(ARES_ECANCELLED);
		return fail(cause == ARES_ENODATA || cause == ARES_ENOTFOUND ? ErrorKind::not_found
									     : ErrorKind::unavailable,
			    text("DNS: ", name, ": ", ares_strerror(cause)));
	}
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
Result<std::vector<Item>> look_up(const Resolver &resolver, const std::string &name, const auto &begin)
{
	Pending<Item> pending;
	ares_options options{};
	options.timeout = static_cast<int>(resolver.attempt_timeout.count());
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
	return std::move(pending).result(name);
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

Pending<ServiceTarget> parse_servers(const unsigned char *message, int bytes)
{
	ares_srv_reply *first = nullptr;
	Pending<ServiceTarget> parsed{ares_parse_srv_reply(message, bytes, &first), {}};
	for (const ares_srv_reply *server = first; server; server = server->next)
		if (server->host[0] != '\0' && server->port != 0)
			parsed.items.push_back(
				{server->host, server->port, server->priority, server->weight});
	ares_free_data(first);
	return parsed;
}

void take_servers(void *context, int status, int, unsigned char *message, int bytes)
{
	*static_cast<Pending<ServiceTarget> *>(context) =
		status == ARES_SUCCESS ? parse_servers(message, bytes) : Pending<ServiceTarget>{status, {}};
}

void take_host(void *context, int status, int, hostent *host)
{
	auto &pending = *static_cast<Pending<std::string> *>(context);
	pending.status = status;
	if (host && host->h_name)
		pending.items.emplace_back(host->h_name);
}

} // namespace

Result<std::vector<Address>> Resolver::addresses_of(const std::string &host) const
{
	if (const auto address = parse_address(host))
		return std::vector{*address};
	return look_up<Address>(
		*this, host, [](ares_channel channel, const char *name, Pending<Address> *pending) {
			const ares_addrinfo_hints hints{ARES_AI_NOSORT, AF_UNSPEC, SOCK_STREAM, 0};
			ares_getaddrinfo(channel, name, nullptr, &hints, take_addresses, pending);
		});
}

Result<std::vector<ServiceTarget>> Resolver::servers_of(const std::string &service) const
{
	return look_up<ServiceTarget>(
		*this, service,
		[this](ares_channel channel, const char *name, Pending<ServiceTarget> *pending) {
			(searches_services ? ares_search : ares_query)(channel, name, ns_c_in, ns_t_srv,
								       take_servers, pending);
		});
}

Result<std::vector<std::string>> Resolver::names_of(const Address &address) const
{
	const auto bytes = std::span(address.bytes()).last(address.bit_count() / 8);
	return look_up<std::string>(
		*this, format_address(address),
		[&](ares_channel channel, const char *, Pending<std::string> *pending) {
			ares_gethostbyaddr(channel, bytes.data(), static_cast<int>(bytes.size()),
					   address.is_ipv4() ? AF_INET : AF_INET6, take_host, pending);
		});
}

void sort_by_priority(std::vector<ServiceTarget> &targets)
{
	std::ranges::stable_sort(targets, {}, [](const ServiceTarget &target) {
		return std::pair(target.priority, -int{target.weight});
	});
}

Result<std::vector<ServiceTarget>> read_service_answer(std::string_view message)
{
	return parse_servers(reinterpret_cast<const unsigned char *>(message.data()),
			     static_cast<int>(message.size()))
		.result("answer");
}

} // namespace neuwerk::resolver
