# Runs the node in its fabrics, with the event log, key rotation, caches and request routing.
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
nw_component(fabric_node LINK nw_cluster_node nw_component nw_config nw_fabric_sockets nw_handling nw_lookup nw_storage Boost::json
	PkgConfig::xxhash)
nw_threads(fabric_node_test)
