# Loads and pins BPF programs and maps, and publishes policies to them.
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
nw_module(dataplane LINK nw_base nw_flows nw_helper_client nw_maps nw_nic nw_policy PkgConfig::LIBBPF)
target_include_directories(nw_dataplane PRIVATE ${CMAKE_BINARY_DIR}/bpf)
add_dependencies(nw_dataplane neuwerk_skeleton)
if(TARGET dataplane_test)
	set_property(TEST dataplane_test APPEND PROPERTY LABELS threads)
endif()
