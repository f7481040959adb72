// Builds a table in which the longest prefix gives the right answer, as the map `blocks` requires.
// A block therefore lasts as long as any block around it, and no block lies inside an exemption.
#include "features/blocklist/block_table.h"

#include "base/address.h"

#include <algorithm>

namespace neuwerk::daemon {

namespace {

constexpr std::size_t exemption_limit_count = 8192;

// Networks by their length, each with a number above 0.
class Prefixes {
public:
	void set(const Network &network, std::int64_t value)
	{
		levels_[network.length][network.address] = value;
	}
	// Returns the highest number of the networks that cover this one, or 0.
	[[nodiscard]] std::int64_t highest_around(const Network &network) const
	{
		std::int64_t highest = 0;
		for (auto level = levels_.begin(); level != levels_.end() && level->first <= network.length;
		     ++level)
			if (const auto found = level->second.find(
				    Network::around(network.address, level->first).address);
			    found != level->second.end())
				highest = std::max(highest, found->second);
		return highest;
	}

private:
	std::map<std::uint8_t, std::map<Address, std::int64_t>> levels_;
};

std::string canonical_network(const std::string &subject)
{
	return parse_network(subject).transform(format_network).value_or("");
}

} // namespace

const RestrictionKind block_kind{.topic = topic::block,
				 .lifted_by = topic::unblock,
				 .is_short_lived = true,
				 .canonical_subject = canonical_network};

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
		if (holes.size() < exemption_limit_count) {
			exempt.set(exemption.network, 1);
			holes.push_back({exemption.network, 0});
		}
	for (const Restriction &block : blocks)
		if (const auto network = parse_network(block.subject);
		    network && network->length >= widest_block_bits(*network) &&
		    exempt.highest_around(*network) == 0) {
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
