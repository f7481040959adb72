# The DNS component: listeners, grant maintenance and sharing, config keys, routes and metrics.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
foreach(module rules proxy sockets)
	add_subdirectory(${module})
endforeach()
nw_component(dns LINK nw_names_sockets nw_address_sets nw_component nw_control nw_fabric_node nw_host nw_netlink nw_supervision Boost::json)
