# The service plane between real sockets and real XDP.
if(NW_FUZZ)
	return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)
nw_live_programs(service)
