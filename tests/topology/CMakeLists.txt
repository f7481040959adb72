# Tests the networks that sites have: tunnels, several uplinks, many ports and a second router.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(topology)
nw_mostly_waits(topology_uplinks)
nw_variant_cases(topology_uplinks Native.*)
nw_variant_cases(topology_routing_rules Native.*)
