// Updates the trie with libbpf. New entries are added before old ones are deleted.
#include "dataplane/publish/blocks.h"

#include "abi/block.h"
#include "dataplane/maps/bpf_error.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>

#include <atomic>
#include <chrono>

namespace neuwerk::dataplane {

namespace {

// Each call computes the expiry again from two clocks, so equal expiries differ slightly.
constexpr std::int64_t same_end_ns = 100'000'000;

std::unexpected<Error> unwritten()
{
	return fail(bpf_error_kind(errno), "cannot write the map blocks: " + bpf_error(errno));
}

} // namespace

BlockWriter::Entries BlockWriter::read(int fd)
{
	Entries entries;
	for (nw_block_key key{}, *before = nullptr; bpf_map_get_next_key(fd, before, &key) == 0;
	     before = &key)
		bpf_map_lookup_elem(fd, &key, &entries[{key.prefix_bits, key.address_be}]);
	return entries;
}

Result<> BlockWriter::write(const PinnedMaps &maps, std::span<const Block> blocks)
{
	const int fd = maps.blocks.fd();
	Entries outdated = written_ ? std::move(*written_) : read(fd), wanted;
	written_.reset();
	const std::chrono::nanoseconds now = std::chrono::steady_clock::now().time_since_epoch();
	for (const Block &block : blocks)
		if (block.network.address.is_ipv4())
			wanted[{block.network.length, htonl(block.network.address.to_ipv4())}] =
				block.remaining_ms > 0
					? (now + std::chrono::milliseconds(block.remaining_ms)).count()
					: 0;
	std::atomic_ref(maps.config.as<nw_config>()->has_blocks)
		.store(blocks.empty() ? NW_BLOCKS_NONE : NW_BLOCKS_IN_SET);
	// Longer prefixes come first, so that an exempt address never matches the block around it.
	for (auto entry = wanted.rbegin(); entry != wanted.rend(); ++entry) {
		const nw_block_key key{entry->first.first, entry->first.second};
		if (const auto held = outdated.extract(entry->first);
		    held && std::abs(held.mapped() - entry->second) < same_end_ns)
			entry->second = held.mapped();
		else if (bpf_map_update_elem(fd, &key, &entry->second, BPF_ANY) != 0)
			return unwritten();
	}
	for (const auto &[prefix, until_ns] : outdated) // shorter prefixes first
		if (const nw_block_key key{prefix.first, prefix.second}; bpf_map_delete_elem(fd, &key) != 0)
			return unwritten();
	written_ = std::move(wanted);
	return {};
}

} // namespace neuwerk::dataplane
