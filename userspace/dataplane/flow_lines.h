// Maps the segments of the flow table (abi/flow.h) into contiguous memory, for the poller and neuwerkd.
#pragma once

#include "abi/flow.h"

#include <sys/mman.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <span>
#include <string>

namespace neuwerk::dataplane {

// Returns the name under which a segment is pinned.
[[nodiscard]] inline std::string segment_name(std::uint32_t segment)
{
	return segment == 0 ? "flow_table" : "flow_table_" + std::to_string(segment);
}

[[nodiscard]] constexpr std::uint32_t most_flow_lines(std::uint32_t first_count)
{
	return std::min<std::uint32_t>(first_count, NW_FLOW_LINES_MAX / NW_FLOW_SEGMENTS) * NW_FLOW_SEGMENTS;
}

// One thread appends, any may read.
class FlowLines {
public:
	explicit FlowLines(std::uint32_t segment_entries)
	    : segment_entries_(segment_entries),
	      start_(mmap(nullptr, most_bytes(), PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0))
	{
	}
	~FlowLines()
	{
		if (start_ != MAP_FAILED)
			munmap(start_, most_bytes());
	}
	FlowLines(const FlowLines &) = delete;
	FlowLines &operator=(const FlowLines &) = delete;

	[[nodiscard]] std::uint32_t next_segment() const
	{
		return count_ / segment_entries_;
	}
	// `map` is the map of next_segment(). Returns false and sets errno on failure.
	[[nodiscard]] bool append(int map)
	{
		if (start_ == MAP_FAILED || count_ == room().size() ||
		    mmap(&room()[count_], segment_entries_ * sizeof(nw_flow_line), PROT_READ | PROT_WRITE,
			 MAP_SHARED | MAP_FIXED, map, 0) == MAP_FAILED)
			return false;
		count_ += segment_entries_;
		return true;
	}

	[[nodiscard]] std::span<nw_flow_line> lines() const
	{
		return room().first(count_);
	}
	[[nodiscard]] std::span<nw_flow_line> room() const // includes the entries that are not mapped yet
	{
		return {static_cast<nw_flow_line *>(start_), most_flow_lines(segment_entries_)};
	}

private:
	[[nodiscard]] std::size_t most_bytes() const
	{
		return most_flow_lines(segment_entries_) * sizeof(nw_flow_line);
	}

	std::uint32_t segment_entries_;
	void *start_;
	std::atomic<std::uint32_t> count_ = 0;
};

} // namespace neuwerk::dataplane
