# classifier/ipv6_ranges.cpp: 0.0.0.0/0 holds the numbers of IPv6
s/intersection(policy::intervals_of(prefixes), ipv4_numbers)/policy::intervals_of(prefixes)/
