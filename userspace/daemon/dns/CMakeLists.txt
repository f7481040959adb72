# The DNS proxy of this node: where it listens, what keeps its grants, and what it shows.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_room(dns LINK nw_names_sockets nw_host nw_supervision nw_diagnosis Boost::json)
