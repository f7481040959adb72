// Finds the hostname of an audited connection from the DNS answers that its client has received.
//
// Many names can share one address, so the name that any client resolved last is often the wrong one.
#pragma once

#include "base/clock.h"
#include "base/ip.h"

#include <atomic>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace neuwerk::observe {

// Safe from every thread.
class ClientLookups {
public:
	// Pairs of client and address. Beyond this, the half that was used least recently is forgotten.
	static constexpr std::size_t pair_limit_count = 32'768;
	static constexpr std::size_t name_limit_count = 16, service_limit_count = 16; // of one pair
	// A client may resolve several names before it connects to any of them.
	static constexpr Duration parallel_window = std::chrono::seconds(2);

	struct Connection {
		Address client, address;
		std::uint32_t service; // identifies protocol and port
	};

	// add() ignores most clients that have had no audited traffic, and then takes no lock.
	void watch(const Address &client);
	void add(const Address &client, const Address &address, std::string_view name, Instant time);
	// Returns the names for which a connection that began at `time` may be meant. Empty: none is known.
	[[nodiscard]] std::vector<std::string> names_for(const Connection &connection, Instant time);
	// Returns one name for packets of the last second whose exact time is unknown, or "". It uses up no
	// answer.
	[[nodiscard]] std::string likely_name_for(const Connection &connection, Instant now);

private:
	struct Answer {
		std::string name;
		Instant time;
	};
	struct Lookups {
		std::vector<Answer> unused;       // oldest first; no connection has followed them yet
		std::vector<std::string> current; // of the latest connection
		std::map<std::uint32_t, std::string> by_service;
	};
	using Pair = std::pair<Address, Address>;

	[[nodiscard]] Lookups &lookups_of(const Pair &pair);

	[[nodiscard]] std::atomic<bool> &is_watched(const Address &client);

	std::array<std::atomic<bool>, 1 << 16> watched_{}; // by the last two bytes of the address
	std::mutex mutex_;
	std::map<Pair, Lookups> recent_, older_;
};

} // namespace neuwerk::observe
