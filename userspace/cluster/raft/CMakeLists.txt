# Implements the lifecycle of Raft members and membership changes.
nw_module(cluster LINK nw_transport nw_enrolment nw_forwarding Boost::json)
nw_threads(cluster_test)
if(TARGET cluster_test)
	nw_timing(cluster_test) # Its members use real election timeouts, and some cases need a stable leader.
endif()
