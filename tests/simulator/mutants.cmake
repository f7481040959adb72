# Builds one program for each known bug. mutants/NAME.sed edits one source file, whose object is linked before the library
# that contains the correct one. Only run-mutants builds and runs these programs.
add_library(nw_mutant_consensus OBJECT EXCLUDE_FROM_ALL mutant_main.cpp duties_test.cpp disk_rollback_test.cpp
	stories_test.cpp)
target_link_libraries(nw_mutant_consensus PUBLIC nw_simulator doctest::doctest)
add_library(nw_mutant_cluster OBJECT EXCLUDE_FROM_ALL cluster_simulator_main.cpp)
target_link_libraries(nw_mutant_cluster PUBLIC nw_appliance_simulator)
add_custom_target(mutants)

file(GLOB scripts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/mutants/*.sed)
foreach(script ${scripts})
	get_filename_component(name ${script} NAME_WE)
	set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${script})
	file(STRINGS ${script} first LIMIT_COUNT 1)
	string(REGEX REPLACE "^# ([^:]*):.*" "\\1" file "${first}")
	set(mutated ${CMAKE_CURRENT_BINARY_DIR}/mutants/${name}.cpp)
	add_custom_command(
		OUTPUT ${mutated}
		COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/mutate ${script} ${CMAKE_SOURCE_DIR}/${file} ${mutated}
		DEPENDS mutate ${script} ${CMAKE_SOURCE_DIR}/${file}
		VERBATIM)
	set(subject nw_mutant_consensus)
	if(file MATCHES "^userspace/(store/state|controller)/")
		set(subject nw_mutant_cluster)
	elseif(file MATCHES "^userspace/cluster/leaderless/")
		set(subject nw_mutant_leaderless)
	elseif(file MATCHES "^userspace/dataplane/sharing/")
		set(subject nw_mutant_pair)
	endif()
	add_executable(mutant-${name} EXCLUDE_FROM_ALL ${mutated})
	nw_optimised(mutant-${name})
	target_compile_options(mutant-${name} PRIVATE -g0 -w)
	target_link_options(mutant-${name} PRIVATE -s -Wl,-z,muldefs) # A unity batch also has the correct file.
	target_link_libraries(mutant-${name} PRIVATE ${subject})
	set_target_properties(mutant-${name} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin/mutants)
	add_dependencies(mutants mutant-${name})
endforeach()
