# Named sets, feeds, threat findings and Kubernetes sources, with real traffic and real servers.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(sets)
nw_generic_mode(sets_outage)
nw_mostly_waits(sets_feeds sets_outage)
nw_timing(sets_kubernetes)
nw_variants(sets_cluster)
