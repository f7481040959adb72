# Live tests of the history of clients.
if(NOT NW_FUZZ)
	nw_live_programs(history)
endif()
