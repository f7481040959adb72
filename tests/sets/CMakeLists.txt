# Named sets, feeds, threat findings and Kubernetes sources, with real traffic and real servers.
if(NW_FUZZ)
	return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
nw_live_programs(sets)
nw_timing(sets_kubernetes)
