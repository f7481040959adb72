# Suggestions, rule hit counts and traffic data on real appliances. The tests need root and BPF.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(suggest)
nw_generic_mode(suggest_merge suggest_presets suggest_routes)
