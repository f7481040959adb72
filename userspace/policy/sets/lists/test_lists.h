// Builds lists for tests.
#pragma once

#include "policy/sets/lists/lists.h"

#include <algorithm>

namespace neuwerk::sets {

[[nodiscard]] inline SharedList list_of(const std::vector<std::string> &lines, std::string head = {})
{
	std::array<std::vector<std::string_view>, bucket_count> buckets;
	for (const std::string &line : lines)
		buckets.at(bucket_of(std::string_view(line).substr(0, line.find('\t')))).emplace_back(line);
	Parts parts;
	std::ranges::transform(buckets, parts.begin(), Part::of_lines);
	parts[head_index] = Part(std::move(head));
	return std::make_shared<const List>(std::move(parts));
}

} // namespace neuwerk::sets
