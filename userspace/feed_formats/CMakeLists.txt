# Parses the address and hostname lists of third parties. It has no sockets, files or clock.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_room(feed_formats LINK nw_base nw_host_syntax Boost::json)
