# Several active gateways behind a Linux router, with BIRD and the shipped configuration.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(ecmp)
nw_variant_cases(ecmp_modes "Raft.*" "DataPlanes.*" "*lookups*")
nw_variants(ecmp_routes)
nw_timing(ecmp_upgrade)
