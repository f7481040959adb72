# The real XDP program by bpf_prog_test_run: the libbpf adapter, the properties and the swaps. Needs root and BPF.
if(NW_FUZZ)
	return()
endif()
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
add_library(nw_private_corridor STATIC private_corridor.cpp)
nw_precompiled(nw_private_corridor nw_headers)
target_link_libraries(nw_private_corridor PUBLIC nw_dataplane PkgConfig::LIBBPF)

# nw_xdp_test(NAME [LINK lib…]): NAME.cpp, a live test.
function(nw_xdp_test name)
	nw_live_doctest(${name} SOURCES ${name}.cpp LINK nw_private_corridor ${ARGN})
endfunction()

nw_xdp_test(corridor_test)
nw_xdp_test(xdp_property_test nw_properties)
nw_xdp_test(grants_test nw_properties nw_names)
nw_xdp_test(host_answers_test nw_packets)
target_include_directories(host_answers_test PRIVATE ${CMAKE_SOURCE_DIR}/tests)
nw_xdp_test(host_services_test nw_sim)
nw_xdp_test(set_lookup_test nw_address_sets nw_flows)
nw_xdp_test(swap_test nw_properties nw_flows)
nw_live_doctest(short_path_test SOURCES short_path_test.cpp random_traffic.cpp LINK nw_properties PkgConfig::LIBBPF)
target_include_directories(short_path_test PRIVATE ${CMAKE_BINARY_DIR}/bpf)
add_dependencies(short_path_test neuwerk_skeleton)

add_test(NAME xdp_stack
	COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/stack_test.py ${CMAKE_BINARY_DIR}/bpf/neuwerk.bpf.o xsk_def_prog)
add_test(NAME generic_stack
	COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/stack_test.py ${CMAKE_BINARY_DIR}/bpf/generic.bpf.o nw_generic)
add_test(NAME xdp_capture_stack
	COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/stack_test.py ${CMAKE_BINARY_DIR}/bpf/xdp_capture.bpf.o xsk_def_prog)
add_test(NAME tc_capture_stack
	COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/stack_test.py ${CMAKE_BINARY_DIR}/bpf/tc_capture.bpf.o nw_generic)
