# Live tests of single sign-on and login links.
if(NOT NW_FUZZ)
	find_package(Python3 REQUIRED COMPONENTS Interpreter)
	nw_live_programs(login)
endif()
