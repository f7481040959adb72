# The management API as clients meet it: a host of the real routes and Store without a dataplane, and Python's
# http.client, ssl and raw sockets against it. No namespaces, no BPF, no root.
if(NW_FUZZ)
	return()
endif()

add_executable(nw_api_host api_host_main.cpp pretended_appliance.cpp)
nw_precompiled(nw_api_host nw_headers)
target_link_libraries(nw_api_host PRIVATE nw_daemon Boost::json)

nw_test(route_table_test SOURCES openapi_test.cpp route_placement_test.cpp route_roles_test.cpp LINK nw_daemon)

function(nw_api_tests folder)
	foreach(name ${ARGN})
		nw_python_test(api_${name} ${folder}/test_${name}.py)
		set_tests_properties(api_${name} PROPERTIES TIMEOUT 300 SKIP_RETURN_CODE 77)
		set_property(TEST api_${name} APPEND PROPERTY ENVIRONMENT NW_API_HOST_BINARY=${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/nw_api_host)
	endforeach()
endfunction()

nw_api_tests(. schemas contract)
nw_api_tests(../lab/api_cases http auth nouns settings terraform clients)
