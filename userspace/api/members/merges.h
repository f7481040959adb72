// Merges the items from several nodes into one list.
#pragma once

#include "base/result.h"

#include <boost/json/array.hpp>

#include <cstdint>
#include <memory>
#include <string>

namespace neuwerk::api {

class Merge {
public:
	virtual ~Merge() = default;
	// Adds all items of one node. If one is invalid, it adds none and fails with corrupt and the reason.
	[[nodiscard]] virtual Result<> add(const boost::json::array &items) = 0;
	// All items so far, sorted and limited, as a JSON array.
	[[nodiscard]] virtual std::string items() const = 0;
};

// Findings with the same dedup key become one; the newest first, then the most frequent.
[[nodiscard]] std::unique_ptr<Merge> merge_findings(std::uint32_t limit_count);
// Sums the hits of each group. Sorts by most hits today, then on the previous day, then by name.
[[nodiscard]] std::unique_ptr<Merge> merge_telemetry();
// Threat findings of the same indicator, layer, source and group become one.
[[nodiscard]] std::unique_ptr<Merge> merge_threats(std::uint32_t limit_count);

} // namespace neuwerk::api
