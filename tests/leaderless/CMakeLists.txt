# Leaderless records: a simulator of the protocol, and live clusters.
if(NW_FUZZ)
	return()
endif()
nw_test(leaderless_simulator_test SOURCES oracle.cpp world.cpp scenarios_test.cpp seeds_test.cpp LINK nw_leaderless)
nw_live_programs(leaderless)
nw_mostly_waits(leaderless_appliances leaderless_records)

# tests/simulator/mutants.cmake links these. A mutant replaces one object, so the module is compiled without unity batches.
file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/userspace/cluster/leaderless/*.cpp)
list(FILTER sources EXCLUDE REGEX "_test\\.cpp$")
add_library(nw_leaderless_by_file STATIC EXCLUDE_FROM_ALL ${sources})
nw_precompiled(nw_leaderless_by_file nw_headers)
target_link_libraries(nw_leaderless_by_file PUBLIC nw_leaderless)
add_library(nw_mutant_leaderless OBJECT EXCLUDE_FROM_ALL oracle.cpp world.cpp seeds_test.cpp)
nw_precompiled(nw_mutant_leaderless nw_test_headers)
target_link_libraries(nw_mutant_leaderless PUBLIC nw_leaderless_by_file nw_doctest)
