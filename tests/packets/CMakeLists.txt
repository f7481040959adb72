# Packet behaviour as transcripts: on the pure core here, on real XDP and DPDK in live_test.
if(NW_FUZZ)
	return()
endif()
add_library(nw_packets STATIC packet_text.cpp packet_frame.cpp transcript.cpp play.cpp pure_appliance.cpp)
nw_precompiled(nw_packets nw_headers)
target_include_directories(nw_packets PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(nw_packets PUBLIC nw_sim nw_policy nw_base)
nw_test(packets_test SOURCES packets_test.cpp packet_text_test.cpp fragments_property_test.cpp
	LINK nw_packets nw_properties)
target_compile_definitions(packets_test PRIVATE NW_TRANSCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/transcripts")

add_executable(neuwerk-sim sim_main.cpp)
target_link_libraries(neuwerk-sim PRIVATE nw_packets)

# Needs root, BPF and network namespaces; label `live`.
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
nw_live_doctest(live_test SOURCES live_test.cpp live_appliance.cpp live_hosts.cpp local_api.cpp
	LINK nw_packets nw_proto PkgConfig::LIBBPF)
target_compile_definitions(live_test PRIVATE
	NW_TRANSCRIPTS="${CMAKE_CURRENT_SOURCE_DIR}/transcripts"
	NW_TOPOLOGY="${CMAKE_SOURCE_DIR}/scripts/lib/topology.sh"
	NW_BIN_DIR="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")
if(TARGET neuwerk-dataplane)
	add_dependencies(live_test neuwerkd neuwerk-dataplane)
endif()
