# Live tests of the history of clients.
if(NOT NW_FUZZ)
	nw_live_programs(history)
	nw_generic_mode(history_node history_replay history_stored)
endif()
