# Failover pairs: a simulator of flow sharing, and live pairs with keepalived.
if(NW_FUZZ)
	return()
endif()
nw_paths(records_test.cpp NW_FLOW_BATCH=tests/compatibility/flow-batch-1.hex)
nw_test(pair_simulator_test SOURCES inspection_test.cpp records_test.cpp seeds_test.cpp
	LINK nw_sharing nw_sim nw_verdicts nw_live_policy nw_crypto)
nw_live_programs(pair)
nw_variant_cases(pair_connections "Faults*")
nw_variant_cases(pair_lifecycle "Slow*")
nw_variants(pair_interference pair_networks pair_rotation pair_unicast)
nw_start_first(pair_availability)

# tests/simulator/mutants.cmake links these. A mutant replaces one object, so the module is compiled without unity batches.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/userspace/dataplane/sharing/*.cpp)
add_library(nw_sharing_by_file STATIC EXCLUDE_FROM_ALL ${sources})
target_link_libraries(nw_sharing_by_file PUBLIC nw_sharing)
add_library(nw_mutant_pair OBJECT EXCLUDE_FROM_ALL seeds_test.cpp)
target_link_libraries(nw_mutant_pair PUBLIC nw_sharing_by_file nw_sim nw_doctest)
