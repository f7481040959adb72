# Gateways in an imitated cloud network, with moto as the API. The shard `aws` runs them.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(aws LABELS live aws)
