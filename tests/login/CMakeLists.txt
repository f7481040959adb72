# Live tests of single sign-on and login links.
if(NOT NW_FUZZ)
	nw_live_programs(login)
endif()
