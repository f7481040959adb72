# Readiness, metrics, events, findings and support archives.
nw_component(status LINK nw_version nw_cluster_node nw_fabric_node nw_leaderless_node nw_dns nw_blocklist nw_usage nw_named_sets nw_traffic
	TEST_LINK nw_explain nw_threats)
nw_threads(status_test)
