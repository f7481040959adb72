// Writes the tags of abi/flow_tag.h for the flow table.
#pragma once

#include "abi/flow_tag.h"
#include "path/line.h"

#include <cstdint>
#include <span>

namespace neuwerk::dataplane {

class FlowTags {
public:
	explicit FlowTags(std::span<__u64> map)
	{
		if (map.empty())
			return;
		header_ = map.data();
		tags_ = {reinterpret_cast<__u8 *>(map.data() + NW_TAG_HEADER_WORDS),
			 (map.size() - NW_TAG_HEADER_WORDS) * NW_TAGS_PER_WORD};
	}

	void set(std::uint32_t slot, __u8 tag)
	{
		if (slot < tags_.size())
			nw_publish(&tags_[slot], tag);
	}

	void prefetch(std::uint32_t slot) const
	{
		if (slot < tags_.size())
			__builtin_prefetch(&tags_[slot], 1);
	}

	// Sets up to `limit` tags that may be unknown to `tag_of(slot)`.
	void fill(std::uint32_t slot_count, std::uint32_t limit, const auto &tag_of)
	{
		if (header_ && !nw_load(header_)) {
			__atomic_store_n(header_, 1, __ATOMIC_SEQ_CST);
			filled_count_ = 0;
		}
		for (; is_filling(slot_count) && limit > 0; filled_count_++, limit--)
			set(filled_count_, tag_of(filled_count_));
	}

	[[nodiscard]] bool is_filling(std::uint32_t slot_count) const
	{
		return filled_count_ < slot_count && filled_count_ < tags_.size();
	}

private:
	__u64 *header_ = nullptr;
	std::span<__u8> tags_;
	std::uint32_t filled_count_ = 0;
};

} // namespace neuwerk::dataplane
