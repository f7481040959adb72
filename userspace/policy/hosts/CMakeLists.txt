# Matches hostnames against the entries of match.hosts.
nw_module(hosts LINK nw_base)
