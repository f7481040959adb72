// Accepts connections on one loop, and hands them on.
#pragma once

#include "proxy/engine.h"
#include "proxy/loop.h"

#include <list>

namespace neuwerk::proxy {

class Listeners {
public:
	// Without a destination, the client has connected to the explicit port.
	using Serve = std::function<void(Fd client, std::optional<Endpoint> destination)>;
	Listeners(Loop &loop, Serve serve);

	void replace(ListenerKind kind, std::vector<Fd> sockets);
	// A listener rests after an error such as EMFILE, which would repeat at once. This tries it again.
	void resume();

private:
	struct Listener {
		ListenerKind kind;
		Socket socket;
	};
	void accept(Listener &listener);

	Loop &loop_;
	Serve serve_;
	std::list<Listener> listeners_;
};

} // namespace neuwerk::proxy
