# Consensus: the engine that decides the order of commands.
nw_room(consensus BY_FILE LINK nw_storage nw_rust)
if(TARGET consensus_test)
	set_property(TEST consensus_test APPEND PROPERTY LABELS threads)
endif()
