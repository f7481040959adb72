# Signed policy from control planes to data planes: the protocol, without sockets and threads.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(PkgConfig REQUIRED)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
nw_room(distribution LINK nw_base nw_crypto nw_proto nw_set_lists Boost::json PkgConfig::xxhash)
add_subdirectory(stream)
add_subdirectory(node)
add_subdirectory(reports)
