// Sends connections through a parent proxy.
#pragma once

#include "proxy/engine.h"
#include "proxy/loop.h"

#include <atomic>

namespace neuwerk::proxy {

// `name` may be empty.
[[nodiscard]] bool uses_parent(const Settings &settings, std::string_view name, const Address &server);
// Returns HOST:PORT, with brackets around an IPv6 address.
[[nodiscard]] std::string authority_of(std::string_view name, const Endpoint &server);

// Opens one connection to the parent. If the parent never accepts it, later ones try its next address.
class ParentHandshake {
public:
	using Turn = std::shared_ptr<std::atomic<std::size_t>>; // the index of the address in use

	// It asks for a tunnel to `authority`, unless that is empty.
	[[nodiscard]] static Result<std::unique_ptr<ParentHandshake>> make(const Parent &parent, Turn turn,
									   std::string_view authority);
	~ParentHandshake();

	// Call it once the socket is connected. Returns whether it is done. It reads no byte of the server.
	[[nodiscard]] Result<bool> advance(Socket &socket);

	Endpoint endpoint;

private:
	[[nodiscard]] Result<bool> read_response(Socket &socket);

	Turn turn_;
	std::size_t index_ = 0;
	std::string request_, response_;
	bool is_connected_ = false;
};

} // namespace neuwerk::proxy
