// Clears the map of abi/flow_tag.h, for neuwerkd and the poller.
#pragma once

#include "abi/flow_tag.h"
#include "path/line.h"

#include <algorithm>
#include <span>

namespace neuwerk::dataplane {

// Makes every tag unknown. The previous or the next poller may be an older one, which writes no tags.
inline void clear_flow_tags(std::span<__u64> map)
{
	if (map.empty())
		return;
	std::ranges::fill(map.subspan(NW_TAG_HEADER_WORDS), 0);
	nw_publish(map.data(), __u64{0});
}

} // namespace neuwerk::dataplane
