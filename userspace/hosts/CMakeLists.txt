# Matches hostnames against the entries of match.hosts.
nw_room(hosts LINK nw_base)
add_subdirectory(syntax)
