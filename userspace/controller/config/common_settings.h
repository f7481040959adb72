// Lists the settings that the gateways of one zone should have alike, and compares them.
#pragma once

#include "base/printable.h"
#include "base/text.h"
#include "controller/config/section.h"

#include <algorithm>

namespace neuwerk::daemon {

// Returns them with their values. None of them holds a secret.
[[nodiscard]] ConfigKeys zone_settings(const Config &config);
// Returns the section `gateway_defaults` with those that differ from their defaults, or "". `host_services`
// are further entries of that list.
[[nodiscard]] std::string gateway_defaults_lines(const Config &config,
						 const std::vector<dataplane::HostService> &host_services);

// Takes two maps from key to value. A key that only one of them has is of another release, or is turned off.
[[nodiscard]] std::vector<std::string> setting_differences(const auto &own, const auto &other,
							   std::string_view other_name)
{
	std::vector<std::string> found;
	for (const auto &[key, ours] : own)
		if (const auto theirs = other.find(key); theirs != other.end() && theirs->second != ours)
			found.push_back(printable(
				text(key, " is ", ours, " here, but ", theirs->second, " on ", other_name)));
	std::ranges::sort(found);
	return found;
}

} // namespace neuwerk::daemon
