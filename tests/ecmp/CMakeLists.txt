# Several active gateways behind a Linux router, with BIRD and the shipped configuration.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(ecmp)
nw_timing(ecmp_modes ecmp_routes ecmp_upgrade) # A route change waits for a kernel lock that all namespaces share.
nw_variant_cases(ecmp_modes "Raft.*" "DataPlanes.*" "*lookups*")
nw_variants(ecmp_routes)
