// Remembers which clients have accepted the proxy's certificate for a host.
#pragma once

#include "base/clock.h"
#include "base/ip.h"

#include <array>
#include <atomic>
#include <string_view>

namespace neuwerk::proxy {

// Safe from every thread. A new entry replaces the one in its slot.
class TrustingClients {
public:
	static constexpr std::size_t slot_count = 16384;
	static constexpr auto period = std::chrono::minutes(5); // An entry lasts for one or two of these.

	void add(const Address &client, std::string_view host, Instant now)
	{
		const std::uint64_t hash = hash_of(client, host);
		slots_[hash % slot_count] = hash + now.time_since_epoch() / period;
	}
	[[nodiscard]] bool has(const Address &client, std::string_view host, Instant now) const
	{
		const std::uint64_t hash = hash_of(client, host);
		return hash + now.time_since_epoch() / period - slots_[hash % slot_count] <= 1;
	}

private:
	static std::uint64_t hash_of(const Address &client, std::string_view host)
	{
		const std::hash<std::string_view> hash;
		const Address::Bytes &bytes = client.bytes();
		return hash(host) ^ hash({reinterpret_cast<const char *>(bytes.data()), bytes.size()});
	}

	std::array<std::atomic<std::uint64_t>, slot_count> slots_{};
};

} // namespace neuwerk::proxy
