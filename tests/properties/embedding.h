// Makes policies and packets of IPv6 from those of IPv4: the 32 bits stand at an offset in 2001:db8::.
#pragma once

#include "properties/generate.h"
#include "properties/random.h"

namespace neuwerk::properties {

struct Embedding {
	unsigned offset_bits; // a multiple of 8, from 16 to 96

	[[nodiscard]] Network of(const Network &prefix) const;
	[[nodiscard]] model::Policy of(model::Policy policy) const; // for IPv6 alone
	// The bits behind the 32 are all zeros, all ones or any. ICMP becomes ICMPv6.
	[[nodiscard]] model::Packet of(model::Packet packet, Random &random) const;
};

// Each prefix is kept, embedded or both; each packet one of the two. The oracle is asked anew.
[[nodiscard]] Scenario in_both_families(Scenario scenario);

} // namespace neuwerk::properties
