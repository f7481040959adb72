// Parses the query parameters of the diagnostics routes: limits and filters for findings, flows and wiretap.
#pragma once

#include "api/http/http.h"
#include "base/address.h"
#include "policy/model/packet.h"

#include <cstdint>

namespace neuwerk::api {

inline constexpr std::uint32_t flow_limit_default = 10'000;
inline constexpr std::uint32_t flow_limit_max = 100'000;

// A finding must match one item of each list that is not empty. Letter case does not matter.
struct FindingFilter {
	std::vector<std::string> policy_ids, types, source_groups;
	std::optional<std::int64_t> since_s, until_s; // Unix time
	std::uint32_t limit = 500;                    // 1 to 10000
	std::vector<Network> sources = {};
	std::vector<std::string> names = {};                             // entries as in match.hosts
	std::vector<std::pair<std::uint16_t, std::uint16_t>> ports = {}; // first to last
	std::vector<Network> destinations = {};
	bool is_fresh = false; // The findings that are still in memory are stored first.
};

// A flow must match one item of each list that is not empty.
struct FlowFilter {
	std::uint32_t limit = 0;                                         // of matching flows; 0: all
	std::vector<Network> networks = {};                              // inside, remote or external address
	std::vector<std::pair<std::uint16_t, std::uint16_t>> ports = {}; // first to last, of either end
	std::vector<std::uint8_t> protocols = {};
	std::vector<std::string> states = {};
	std::vector<std::string> rules = {}; // the "group/rule" or "group" that allows the flow
};

// A flow report as the filters of the wiretap see it.
struct WiretapFlow {
	model::Packet packet;
	std::string_view hostname; // empty: unknown
};
using WiretapFilter = std::function<bool(const WiretapFlow &)>; // safe from every thread

// Every error is invalid_argument and names the key and the value. Blank values are no filter; repeated keys
// are OR.
[[nodiscard]] Result<FindingFilter> finding_filter(const Call &call);
[[nodiscard]] Result<WiretapFilter> wiretap_filter(const Call &call);

// 1 to 10000, 500 by default.
[[nodiscard]] Result<std::uint32_t> finding_limit(const Call &call);
// Clamps the limit to the range from 1 to flow_limit_max.
[[nodiscard]] Result<FlowFilter> flow_filter(const Call &call);

} // namespace neuwerk::api
