// The trie over libbpf: what is new goes in before what is old goes out.
#include "dataplane/publish/blocks.h"

#include "abi/block.h"
#include "dataplane/publish/bpf_error.h"

#include <arpa/inet.h>
#include <bpf/bpf.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <set>

namespace neuwerk::dataplane {

Result<> write_blocks(const PinnedMaps &maps, std::span<const Block> blocks)
{
	const int fd = maps.blocks.fd();
	std::set<std::pair<__u32, __be32>> outdated;
	for (nw_block_key key{}, *before = nullptr; bpf_map_get_next_key(fd, before, &key) == 0;
	     before = &key)
		outdated.emplace(key.prefix_bits, key.address_be);
	// The narrow ones first: no exempt address meets the block around it meanwhile.
	std::vector<Block> ordered(blocks.begin(), blocks.end());
	std::ranges::sort(ordered, std::greater{}, [](const Block &block) { return block.network.length; });
	std::atomic_ref has_blocks(maps.config.as<nw_config>()->has_blocks);
	has_blocks = !ordered.empty() || !outdated.empty();
	const auto now = std::chrono::steady_clock::now().time_since_epoch();
	for (const Block &block : ordered) {
		const nw_block_key key{block.network.length, htonl(block.network.address.to_ipv4())};
		const std::chrono::nanoseconds until = now + std::chrono::milliseconds(block.remaining_ms);
		const std::int64_t until_ns = block.remaining_ms > 0 ? until.count() : 0;
		if (bpf_map_update_elem(fd, &key, &until_ns, BPF_ANY) != 0)
			return fail(bpf_error_kind(errno),
				    "cannot write the map blocks: " + bpf_error(errno));
		outdated.erase({key.prefix_bits, key.address_be});
	}
	for (const auto &[prefix_bits, address_be] : outdated) { // the wide ones first
		const nw_block_key key{prefix_bits, address_be};
		if (bpf_map_delete_elem(fd, &key) != 0)
			return fail(bpf_error_kind(errno),
				    "cannot write the map blocks: " + bpf_error(errno));
	}
	has_blocks = !ordered.empty();
	return {};
}

} // namespace neuwerk::dataplane
