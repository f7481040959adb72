# The shared memory in which every process finds the sets of an address or a hostname.
nw_module(set_tables LINK nw_base nw_hosts)
