# Named sets of IPv4 and IPv6 prefixes, which change without a policy compilation.
nw_component(address_sets LINK nw_base nw_component nw_set_tables)
nw_threads(address_sets_test)
