// Stores each block with its absolute expiry, and with the stamp that orders it against a later unblock.
#include "features/backup/saved_blocks.h"

#include "features/blocklist/block_table.h"

#include <boost/json.hpp>

namespace neuwerk::daemon {

std::string save_blocks(const std::vector<Restriction> &blocks)
{
	boost::json::array list;
	for (const Restriction &block : blocks)
		list.push_back({{"network", block.subject},
				{"stamp", block.stamp},
				{"since_ms", block.since_ms},
				{"until_ms", block.until_ms},
				{"by", block.by},
				{"reason", block.reason}});
	return list.empty() ? "" : boost::json::serialize(list);
}

Result<std::vector<Restriction>> load_blocks(std::string_view saved, std::int64_t now_ms)
{
	std::vector<Restriction> blocks;
	try {
		const boost::json::value list = boost::json::parse(saved);
		for (const boost::json::value &block : list.as_array())
			if (const std::int64_t until_ms = block.at("until_ms").as_int64(); until_ms > now_ms)
				blocks.push_back({std::string(topic::block),
						  std::string(block.at("network").as_string()),
						  block.at("stamp").to_number<std::uint64_t>(),
						  block.at("since_ms").as_int64(), until_ms,
						  std::string(block.at("by").as_string()),
						  std::string(block.at("reason").as_string())});
	} catch (const std::exception &) {
		return fail(ErrorKind::corrupt, "it is not a list of blocks");
	}
	return blocks;
}

} // namespace neuwerk::daemon
