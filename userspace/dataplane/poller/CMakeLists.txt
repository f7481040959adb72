# The DPDK process that handles new flows and the rest of the slow path.
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
pkg_check_modules(LIBXDP REQUIRED IMPORTED_TARGET libxdp)
pkg_check_modules(PSX REQUIRED libpsx libcap)
pkg_check_modules(DPDK REQUIRED libdpdk)

# For another processor than the precompiled headers. C++20 deprecates how DPDK's headers use volatile.
set_source_files_properties(data_ports.cpp data_port_io.cpp PROPERTIES
	COMPILE_OPTIONS "${DPDK_CFLAGS};-Wno-deprecated" SKIP_PRECOMPILE_HEADERS ON)
nw_module(poller
	LINK nw_accounts nw_base nw_events nw_flows nw_sharing nw_maps nw_tap nw_proto PkgConfig::LIBBPF nw_routing CLI11::CLI11
	TEST_LINK nw_flows)

# DPDK statically, and only the parts that we use: the shared build loads every driver it finds at start.
# Drivers register themselves in constructors, hence whole-archive.
set(dpdk_parts net_af_xdp bus_vdev mempool_ring ethdev net mbuf mempool ring meter kvargs telemetry eal)
if(DPDK_VERSION VERSION_GREATER_EQUAL 23.11)
	list(APPEND dpdk_parts log)
endif()
list(TRANSFORM dpdk_parts PREPEND -l:librte_)
list(TRANSFORM dpdk_parts APPEND .a)
list(JOIN dpdk_parts , dpdk_parts) # CMake may reorder or drop separate flags.
add_library(nw_dpdk INTERFACE)
target_link_libraries(nw_dpdk INTERFACE
	-Wl,--whole-archive,${dpdk_parts},--no-whole-archive
	PkgConfig::LIBXDP -lbpf bsd numa dl m)
target_link_libraries(nw_poller PUBLIC nw_dpdk)
# libpsx makes a change of capabilities reach the threads that DPDK started.
list(JOIN PSX_LDFLAGS " " psx_flags)
target_link_libraries(nw_poller PUBLIC "${psx_flags}")

add_executable(neuwerk-dataplane poller_main.cpp)
target_link_libraries(neuwerk-dataplane PRIVATE nw_poller)
