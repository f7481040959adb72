# Compares allowed traffic through Neuwerk with the same traffic through nftables masquerade.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(transparency)
nw_variant_cases(transparency_masquerade Tun.*)
nw_variant_cases(transparency_host_changes Native.*)
