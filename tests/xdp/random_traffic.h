// Generates the contents of the dataplane's maps, and frames that match its flow entries or nearly do.
#pragma once

#include "abi/config.h"
#include "abi/families.h"
#include "abi/flow_tag.h"
#include "abi/ipv6.h"
#include "abi/policy.h"
#include "properties/random.h"

#include <array>
#include <cstddef>

namespace neuwerk::xdp_test {

using Frame = std::vector<std::uint8_t>;

class RandomTraffic {
public:
	static constexpr std::size_t entry_count = 128;

	explicit RandomTraffic(std::uint64_t seed);
	[[nodiscard]] Frame next_frame(); // It arrives on port 0.

	nw_config config{};
	nw_policy_active active{};
	nw_ipv6_config ipv6{.is_enabled = 1};
	nw_families families{}; // policy node 0
	nw_decision decision{}; // The policy decides this for every packet of its families.
	bool rejects = false;
	__be32 blocked_be = 0;
	std::array<nw_next_hop, 16> hops{};
	std::array<nw_flow_line, entry_count> entries{};
	std::array<std::uint8_t, entry_count> tags{};

private:
	void choose_policy();
	[[nodiscard]] nw_next_hop any_hop();
	[[nodiscard]] nw_address any_address(bool is_ipv6);
	[[nodiscard]] nw_flow_line any_entry();
	void insert(const nw_flow_line &entry, const nw_tuple &tuple);
	[[nodiscard]] Frame segment_of(const nw_tuple &tuple);
	[[nodiscard]] Frame frame_of(const nw_tuple &tuple);

	properties::Random random_;
	std::vector<nw_tuple> tuples_; // Some of them have no entry.
};

} // namespace neuwerk::xdp_test
