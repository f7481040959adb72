# The command line, the start sequence and the list of components.
nw_paths(config_test.cpp NW_PACKAGED_CONFIG=userspace/packaging/config.yaml)
nw_module(daemon LINK nw_aws nw_version nw_components nw_helper nw_setup nw_dataplane)
nw_threads(daemon_test)

add_executable(neuwerkd neuwerkd_main.cpp)
target_link_libraries(neuwerkd PRIVATE nw_daemon)
add_dependencies(neuwerkd neuwerk-proxy) # It starts the proxy whenever a policy needs it.
