# Builds a simulator of policy distribution, and the clients that its live tests use.
if(NW_FUZZ)
	return()
endif()
set(world world.cpp network.cpp)
nw_unity(world nw_fleet_world)
add_library(nw_fleet_world STATIC ${world})
nw_optimised(nw_fleet_world)
target_link_libraries(nw_fleet_world PUBLIC nw_distribution doctest::doctest)
nw_test(fleet_simulator_test
	SOURCES admission_test.cpp cache_test.cpp confirm_test.cpp faults_test.cpp push_test.cpp relay_test.cpp
		rollout_test.cpp adoption_test.cpp canary_test.cpp observations_test.cpp intermediates_test.cpp secrets_test.cpp
		key_change_test.cpp
	LINK nw_fleet_world)
foreach(program swarm meddler)
	add_executable(nw_${program} ${program}.cpp)
	nw_precompiled(nw_${program} nw_headers)
	target_link_libraries(nw_${program} PRIVATE nw_stream)
endforeach()
