# Tests `neuwerkctl run`.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(sandbox)
nw_variants(sandbox_real_clients)
nw_variant_cases(sandbox_process *.test_ten_*)
