# The Fabric plane: a simulator, and a member as a program for the live test and the benchmark.
if(NW_FUZZ)
	return()
endif()
add_library(nw_fabric_world STATIC world.cpp)
nw_optimised(nw_fabric_world)
target_link_libraries(nw_fabric_world PUBLIC nw_fabric OpenSSL::Crypto)
nw_test(fabric_simulator_test
	SOURCES duties_test.cpp events_test.cpp grants_test.cpp keys_test.cpp maps_test.cpp scale_test.cpp security_test.cpp
	LINK nw_fabric_world nw_names OpenSSL::Crypto)

add_executable(nw_fabric_member member.cpp)
nw_precompiled(nw_fabric_member nw_headers)
target_link_libraries(nw_fabric_member PRIVATE nw_fabric_sockets)
nw_live_programs(fabric)
nw_start_first(fabric_appliances)
nw_mostly_waits(fabric_forming fabric_policy_source fabric_regions fabric_restored_blocks fabric_restrictions fabric_shared_logins fabric_state)
nw_variant_cases(fabric_policy_source *.test_slow_*)
