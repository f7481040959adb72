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

# This simulator adds the store and policy enforcement. It compiles only the daemon's policy code, because
# the rest would bring gRPC into every fork of a seed and every link of a mutant.
set(controller ${CMAKE_SOURCE_DIR}/userspace/controller)
set(control ${controller}/policy)
add_library(nw_appliance_simulator STATIC
	${control}/completed_document.cpp
	${control}/effective_policy.cpp
	${control}/current_document.cpp
	${control}/failing_tests.cpp
	${control}/fixable_warnings.cpp
	${control}/generations.cpp
	${control}/packable_policy.cpp
	${control}/policy_activator.cpp
	${control}/policy_cache_sync.cpp
	${control}/policy_checks.cpp
	${control}/policy_compiler.cpp
	${control}/policy_controller.cpp
	${control}/policy_file_cache.cpp
	${control}/policy_records.cpp
	${control}/prepared_policy.cpp
	${control}/interpretation.cpp
	${control}/revision_writer.cpp
	${control}/rule_editor.cpp
	${control}/rule_obstacles.cpp
	${controller}/config/config_dataplane.cpp
	${controller}/config/config_idle.cpp
	${controller}/config/config_key.cpp
	${controller}/config/config_nat.cpp
	${controller}/config/config_host_services.cpp
	${controller}/config/config_page.cpp
	${controller}/config/config_reader.cpp
	${controller}/config/config_toml.cpp
	${controller}/config/config_types.cpp
	${controller}/config/gateway_defaults.cpp
	${controller}/host/address_conflicts.cpp
	${controller}/host/data_port_state.cpp
	${controller}/host/uplinks.cpp
	appliance.cpp
	appliances.cpp
	policy_ledger.cpp
	store_machine.cpp
	strand.cpp)
nw_precompiled(nw_appliance_simulator nw_headers)
target_link_libraries(nw_appliance_simulator PUBLIC nw_netlink nw_simulator nw_name_rules nw_identity nw_state)
add_executable(cluster_simulator cluster_simulator_main.cpp)
target_link_libraries(cluster_simulator PRIVATE nw_appliance_simulator)
nw_test(cluster_simulator_test SOURCES cluster_simulator_test.cpp LINK nw_appliance_simulator)
nw_variants(cluster_simulator_test)
include(mutants.cmake)
