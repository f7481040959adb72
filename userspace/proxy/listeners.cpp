// Accepts a bounded number of connections at a time.
#include "proxy/listeners.h"

#include "proxy/sockets.h"

#include <fcntl.h>
#include <sys/socket.h>

namespace neuwerk::proxy {

namespace {

constexpr int accepts_per_turn = 32;

} // namespace

Listeners::Listeners(Loop &loop, Serve serve) : loop_(loop), serve_(std::move(serve)) {}

void Listeners::replace(ListenerKind kind, std::vector<Fd> sockets)
{
	listeners_.remove_if([&](const Listener &each) { return each.kind == kind; });
	for (Fd &fd : sockets) {
		fcntl(fd.get(), F_SETFL, fcntl(fd.get(), F_GETFL) | O_NONBLOCK);
		Listener &listener = listeners_.emplace_back();
		listener.kind = kind;
		if (listener.socket.open(loop_, std::move(fd), [this, &listener] { accept(listener); }))
			listener.socket.wait(Socket::reading);
		else
			listeners_.pop_back(); // Its socket is closed, so clients are refused.
	}
}

void Listeners::resume()
{
	for (Listener &listener : listeners_)
		listener.socket.wait(Socket::reading);
}

void Listeners::accept(Listener &listener)
{
	for (int i = 0; i < accepts_per_turn; i++) {
		Fd client(accept4(listener.socket.fd(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
		if (!client && errno == EAGAIN)
			break;
		if (!client && errno != ECONNABORTED && errno != EINTR)
			return;
		if (client && listener.kind == ListenerKind::explicit_proxy)
			serve_(std::move(client), std::nullopt);
		else if (const auto destination = client ? local_endpoint(client.get()) : std::nullopt)
			serve_(std::move(client), destination);
	}
	listener.socket.wait(Socket::reading);
}

} // namespace neuwerk::proxy
