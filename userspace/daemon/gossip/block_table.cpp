// XDP sees only the longest prefix: so a block lasts as long as any around it, and none lies in an exemption.
#include "daemon/gossip/block_table.h"

#include "base/address.h"

#include <algorithm>
#include <unordered_map>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t exemption_limit_count = 8192;

// IPv4 networks by their length, each with a number above 0.
class Prefixes {
public:
	void set(const Network &network, std::int64_t value)
	{
		levels_[network.length][network.address.to_ipv4()] = value;
	}
	// Of those that cover it; 0: none does.
	[[nodiscard]] std::int64_t highest_around(const Network &network) const
	{
		std::int64_t highest = 0;
		for (auto level = levels_.begin(); level != levels_.end() && level->first <= network.length;
		     ++level)
			if (const auto found = level->second.find(
				    Network::around(network.address, level->first).address.to_ipv4());
			    found != level->second.end())
				highest = std::max(highest, found->second);
		return highest;
	}

private:
	std::map<std::uint8_t, std::unordered_map<std::uint32_t, std::int64_t>> levels_;
};

} // namespace

std::vector<dataplane::Block> block_table(std::vector<Restriction> blocks,
					  const std::vector<Exemption> &exemptions, std::int64_t now_ms)
{
	if (blocks.size() > 2 * block_limit_count) {
		std::ranges::sort(blocks, std::greater{}, &Restriction::stamp);
		blocks.resize(2 * block_limit_count);
	}
	Prefixes blocked, exempt;
	std::vector<dataplane::Block> table, holes;
	for (const Exemption &exemption : exemptions)
		if (exemption.network.address.is_ipv4() && holes.size() < exemption_limit_count) {
			exempt.set(exemption.network, 1);
			holes.push_back({exemption.network, 0});
		}
	for (const Restriction &block : blocks)
		if (const auto network = parse_ipv4_network(block.subject);
		    network && network->length >= widest_block_bits && exempt.highest_around(*network) == 0) {
			blocked.set(*network, std::min(block.until_ms - now_ms, retention_ms));
			table.push_back({*network, 0});
		}
	for (dataplane::Block &block : table)
		block.remaining_ms = blocked.highest_around(block.network);
	std::ranges::copy_if(holes, std::back_inserter(table), [&](const dataplane::Block &hole) {
		return blocked.highest_around(hole.network) != 0;
	});
	return table;
}

} // namespace neuwerk::daemon
