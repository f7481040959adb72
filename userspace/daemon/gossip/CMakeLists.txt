# This node in its fabrics, and what their events restrict.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(PkgConfig REQUIRED)
pkg_check_modules(cares REQUIRED IMPORTED_TARGET libcares)
nw_room(gossip LINK nw_fabric_sockets nw_host nw_diagnosis nw_storage Boost::json PkgConfig::cares)
nw_threads(gossip_test)
