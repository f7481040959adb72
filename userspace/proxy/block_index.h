// Finds whether a temporary block covers an address.
#pragma once

#include "proxy/engine.h"

#include <map>

namespace neuwerk::proxy {

class BlockIndex {
public:
	explicit BlockIndex(std::span<const Block> blocks = {})
	{
		for (const Block &block : blocks) {
			by_length_[block.network.length][block.network.address] = block.until;
			Instant &last = last_until_.at(block.network.address.is_ipv4());
			last = std::max(last, block.until);
		}
	}

	[[nodiscard]] bool covers_any(bool is_ipv4, Instant now) const
	{
		return now < last_until_.at(is_ipv4);
	}

	[[nodiscard]] bool covers(const Address &address, Instant now) const
	{
		for (const auto &[length, networks] : by_length_)
			if (length <= address.bit_count())
				if (const auto found =
					    networks.find(Network::around(address, length).address);
				    found != networks.end())
					return now < found->second;
		return false;
	}

private:
	std::map<std::uint8_t, std::map<Address, Instant>, std::greater<>> by_length_;
	std::array<Instant, 2> last_until_{}; // by is_ipv4()
};

} // namespace neuwerk::proxy
