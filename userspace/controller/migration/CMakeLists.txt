# Imports records from the earlier Rust implementation.
nw_module(migration LINK nw_crypto nw_state nw_cluster nw_identity nw_api Boost::json)
if(TARGET migration_test)
	# gRPC, below cluster/, is not built with TSan, and nothing here has threads: not labelled.
	set_tests_properties(migration_test PROPERTIES TIMEOUT 120)
endif()
