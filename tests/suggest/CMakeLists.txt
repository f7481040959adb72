# Suggestions, rule hit counts and traffic data on real appliances. The tests need root and BPF.
if(NW_FUZZ)
	return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
nw_live_programs(suggest)
