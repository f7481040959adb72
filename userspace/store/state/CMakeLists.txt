# Implements the store, which holds versioned, replicated records in SQLite.
nw_module(state BY_FILE LINK nw_records nw_consensus nw_crypto nw_storage nw_proto)
if(TARGET state_test)
	set_property(TEST state_test APPEND PROPERTY LABELS threads)
endif()
