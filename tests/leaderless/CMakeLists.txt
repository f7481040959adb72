# Leaderless records: a simulator of the protocol, and live clusters.
if(NW_FUZZ)
	return()
endif()
nw_test(leaderless_simulator_test SOURCES oracle.cpp world.cpp scenarios_test.cpp seeds_test.cpp LINK nw_leaderless)
nw_live_programs(leaderless)
