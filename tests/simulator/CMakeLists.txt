# Simulates whole clusters in one thread from a seed, and checks the histories of their clients.
if(NW_FUZZ)
	return()
endif()
add_library(nw_linearizability STATIC linearizability.cpp)
nw_optimised(nw_linearizability)
target_include_directories(nw_linearizability PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(nw_linearizability PUBLIC nw_base)
nw_test(linearizability_test SOURCES linearizability_test.cpp LINK nw_linearizability)

# This simulator runs consensus alone, with a register state machine.
add_library(nw_simulator STATIC
	clients.cpp
	cluster.cpp
	copies.cpp
	directed.cpp
	flags.cpp
	tolerable_loss.cpp
	machine.cpp
	members.cpp
	network.cpp
	node.cpp
	node_rollback.cpp
	program.cpp
	rollback_detection.cpp
	register_machine.cpp
	registers.cpp
	seeds.cpp
	witness.cpp
	world.cpp)
nw_precompiled(nw_simulator nw_headers)
# A failed run reads the git commit from this path.
nw_paths(seeds.cpp NW_SOURCE=.)
target_link_libraries(nw_simulator PUBLIC nw_linearizability nw_power_disk nw_consensus nw_crypto)
add_executable(consensus_simulator consensus_simulator_main.cpp)
target_link_libraries(consensus_simulator PRIVATE nw_simulator)
nw_test(simulator_test SOURCES simulator_test.cpp LINK nw_simulator)
nw_test(directed_test SOURCES duties_test.cpp disk_rollback_test.cpp stories_test.cpp LINK nw_simulator)

# This simulator adds the store and policy enforcement.
add_library(nw_appliance_simulator STATIC
	appliance.cpp
	appliances.cpp
	policy_ledger.cpp
	store_machine.cpp
	strand.cpp)
nw_precompiled(nw_appliance_simulator nw_headers)
target_link_libraries(nw_appliance_simulator PUBLIC nw_simulator nw_control nw_identity nw_state)
add_executable(cluster_simulator cluster_simulator_main.cpp)
target_link_libraries(cluster_simulator PRIVATE nw_appliance_simulator)
nw_test(cluster_simulator_test SOURCES cluster_simulator_test.cpp LINK nw_appliance_simulator)
nw_variants(cluster_simulator_test)
include(mutants.cmake)
