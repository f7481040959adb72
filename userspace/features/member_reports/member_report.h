// Defines what a member says about itself, and compares the reports of two members.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace neuwerk::daemon {

// Its JSON form is a record of a Raft cluster and a direct message of a fabric. Readers ignore unknown
// members.
struct MemberReport {
	static constexpr int format = 1;
	static constexpr std::size_t limit_bytes = 64 << 10;

	std::string name, zone;
	bool is_gateway = false, is_in_pair = false, is_drained = false;
	std::map<std::string, std::string> settings = {};

	[[nodiscard]] std::string json() const; // without the settings if it would exceed limit_bytes
	[[nodiscard]] static std::optional<MemberReport> of(std::string_view json);
	// Only gateways are compared, and not those of two named zones. A pair compares its nodes itself.
	[[nodiscard]] std::vector<std::string> differences(const MemberReport &other) const;
};

} // namespace neuwerk::daemon
