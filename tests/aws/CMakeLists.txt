# Gateways in an imitated cloud network, with moto as the API. The shard `aws` runs them.
if(NW_FUZZ)
	return()
endif()
set(Python3_EXECUTABLE ${nw_python_of_path}) # Its pip has installed moto.
nw_live_programs(aws LABELS live aws)
