# The sk_lookup program, the routing rules and the transparent listeners.
nw_room(steering LINK nw_maps nw_netlink)
target_include_directories(nw_steering PRIVATE ${CMAKE_BINARY_DIR}/bpf)
add_dependencies(nw_steering neuwerk_skeleton)
