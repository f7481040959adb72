// Connects to the server before the client's handshake completes. A client then sees a dead address as it
// would through a router, and tries the next one.
#pragma once

#include "proxy/gate.h"

namespace neuwerk::proxy {

// It runs on the worker that accepts. Each entry counts as a connection of its client, which bounds their
// number.
class EarlyConnections {
public:
	static constexpr auto accept_timeout = std::chrono::seconds(10); // after the server has accepted

	EarlyConnections(Worker &worker, std::shared_ptr<SynSource> syns);
	~EarlyConnections();

	// Returns no socket if none was made for this connection.
	[[nodiscard]] OpenConnection take(const Endpoint &client, const Endpoint &server);
	void expire();

private:
	using Key = std::tuple<Address, std::uint16_t, Address, std::uint16_t>;
	struct Entry;

	[[nodiscard]] static Key key_of(const Endpoint &client, const Endpoint &server);
	void add(const HeldSyn &syn);
	void poll(const Key &key);
	void refuse(Entry &entry, const Error &error);

	Worker &worker_;
	std::shared_ptr<SynSource> syns_;
	Socket ready_;
	std::map<Key, std::unique_ptr<Entry>> entries_;
};

} // namespace neuwerk::proxy
