# Implements the Raft log and leader election.
nw_module(consensus BY_FILE LINK nw_storage nw_rust)
if(TARGET consensus_test)
	set_property(TEST consensus_test APPEND PROPERTY LABELS threads)
endif()
