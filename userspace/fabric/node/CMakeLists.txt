# Runs this node in its fabrics.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(PkgConfig REQUIRED)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
nw_component(fabric_node LINK nw_cluster_node nw_component nw_config nw_fabric_sockets nw_handling nw_lookup nw_storage Boost::json
	PkgConfig::xxhash)
nw_threads(fabric_node_test)
