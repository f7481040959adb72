# The DNS proxy between real sockets and real XDP, and a fast resolver and client for it and the benchmark.
if(NW_FUZZ)
	return()
endif()
add_executable(nw_resolver resolver.cpp)
nw_optimised(nw_resolver)
target_link_libraries(nw_resolver PRIVATE nw_names Threads::Threads)
nw_live_programs(names)
nw_variants(names_large_policy)
