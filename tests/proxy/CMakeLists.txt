# Tests of the proxy's engine on loopback, with real clients and servers.
if(NW_FUZZ)
	return()
endif()
add_executable(nw_proxy_host proxy_host.cpp)
nw_precompiled(nw_proxy_host nw_headers)
target_link_libraries(nw_proxy_host PRIVATE nw_proxy nw_policy)
add_dependencies(live_programs nw_proxy_host)
nw_live_programs(engine)
