# The sk_lookup program, routing rules and listeners that bring connections to the proxy.
nw_module(steering LINK nw_maps nw_netlink)
target_include_directories(nw_steering PRIVATE ${CMAKE_BINARY_DIR}/bpf)
add_dependencies(nw_steering neuwerk_skeleton)
