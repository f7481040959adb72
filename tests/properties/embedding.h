// Derives IPv6 policies and packets from IPv4 ones, by embedding the 32 bits at an offset in 2001:db8::.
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

// Each prefix is kept, embedded or both. Each packet is kept or embedded. The oracle runs again.
[[nodiscard]] Scenario in_both_families(Scenario scenario);

} // namespace neuwerk::properties
