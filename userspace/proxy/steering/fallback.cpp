// Accepts each connection and closes it, which sends a reset.
#include "proxy/steering/fallback.h"

#include "base/address.h"
#include "proxy/steering/listeners.h"

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>

namespace neuwerk::steering {

namespace {

constexpr auto accept_retry_pause = std::chrono::milliseconds(100);

Endpoint endpoint_of(const sockaddr_in6 &socket)
{
	// The port is at the same offset in both families.
	return {address_of(reinterpret_cast<const sockaddr *>(&socket)).value_or(Address()),
		ntohs(socket.sin6_port)};
}

} // namespace

Result<std::unique_ptr<FallbackListener>> FallbackListener::start(const std::string &bpffs, OnReset on_reset)
{
	return listen_transparently(bpffs, NW_LISTENER_FALLBACK).transform([&](std::vector<Fd> &&listeners) {
		return std::make_unique<FallbackListener>(std::move(listeners), std::move(on_reset));
	});
}

FallbackListener::FallbackListener(std::vector<Fd> listeners, OnReset on_reset)
    : listeners_(std::move(listeners)), on_reset_(std::move(on_reset)),
      thread_([this](const std::stop_token &stop) { run(stop); })
{
}

void FallbackListener::run(const std::stop_token &stop) const
{
	std::vector<pollfd> watched;
	watched.reserve(listeners_.size());
	for (const Fd &listener : listeners_)
		watched.push_back({listener.get(), POLLIN, 0});
	const std::stop_callback wake(stop, [this] { shutdown(listeners_.front().get(), SHUT_RDWR); });
	while (!stop.stop_requested()) {
		poll(watched.data(), watched.size(), -1);
		for (const Fd &listener : listeners_) {
			sockaddr_in6 client{}, destination{};
			socklen_t bytes = sizeof client;
			const Fd connection(accept4(listener.get(), reinterpret_cast<sockaddr *>(&client),
						    &bytes, SOCK_CLOEXEC));
			if (!connection && (errno == EMFILE || errno == ENFILE))
				std::this_thread::sleep_for(accept_retry_pause);
			if (connection &&
			    getsockname(connection.get(), reinterpret_cast<sockaddr *>(&destination),
					&bytes) == 0)
				on_reset_(endpoint_of(client), endpoint_of(destination));
		}
	}
}

} // namespace neuwerk::steering
