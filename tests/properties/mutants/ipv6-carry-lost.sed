# classifier/ipv6_ranges.cpp: a prefix that ends with the lower half of an address ends too early
s/high += prefix.length > 64 ? 1 :/high += prefix.length > 64 ? 0 :/
