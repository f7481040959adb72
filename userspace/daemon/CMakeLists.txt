# neuwerkd: its command line, its start sequence and its list of components.
foreach(room config host setup supervision control preview recovery backup diagnosis policy_file ports listeners)
	add_subdirectory(${room})
endforeach()
nw_room(daemon LINK nw_components nw_setup nw_dataplane)
target_compile_definitions(nw_daemon PRIVATE NW_VERSION="${PROJECT_VERSION}")
nw_threads(daemon_test)

add_executable(neuwerkd neuwerkd_main.cpp)
target_compile_definitions(neuwerkd PRIVATE NW_VERSION="${PROJECT_VERSION}")
target_link_libraries(neuwerkd PRIVATE nw_daemon)
add_dependencies(neuwerkd neuwerk-proxy) # It starts the proxy whenever a policy needs it.
