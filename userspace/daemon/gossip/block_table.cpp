// XDP sees only the longest prefix: so a block lasts as long as any around it, and none lies in an exemption.
#include "daemon/gossip/block_table.h"

#include "base/address.h"

#include <algorithm>
#include <set>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t exemption_limit_count = 8192;

using Prefix = std::pair<Address, std::uint8_t>;
using Lives = std::map<Prefix, std::int64_t>;

// Of those that cover it; 0: none does.
std::int64_t longest_around(const Lives &lives, const Network &network)
{
	std::int64_t longest = 0;
	for (std::uint8_t length = 0; length <= network.length; length++)
		if (const auto found = lives.find({Network::around(network.address, length).address, length});
		    found != lives.end())
			longest = std::max(longest, found->second);
	return longest;
}

} // namespace

std::vector<dataplane::Block> block_table(std::vector<Restriction> blocks,
					  const std::vector<Exemption> &exemptions, std::int64_t now_ms)
{
	std::ranges::sort(blocks, std::greater{}, &Restriction::stamp);
	blocks.resize(std::min(blocks.size(), 2 * block_limit_count));
	Lives blocked, exempt;
	for (const Exemption &exemption : exemptions)
		if (exemption.network.address.is_ipv4() && exempt.size() < exemption_limit_count)
			exempt[{exemption.network.address, exemption.network.length}] = 1;
	for (const Restriction &block : blocks)
		if (const auto network = parse_ipv4_network(block.subject);
		    network && network->length >= widest_block_bits && longest_around(exempt, *network) == 0)
			blocked[{network->address, network->length}] =
				std::min(block.until_ms - now_ms, retention_ms);
	std::vector<dataplane::Block> table;
	table.reserve(blocked.size());
	for (const auto &[prefix, life] : blocked)
		table.push_back({{prefix.first, prefix.second},
				 longest_around(blocked, {prefix.first, prefix.second})});
	for (const auto &[prefix, mark] : exempt)
		if (longest_around(blocked, {prefix.first, prefix.second}) != 0)
			table.push_back({{prefix.first, prefix.second}, 0});
	return table;
}

} // namespace neuwerk::daemon
