# How neuwerkctl speaks with an appliance: HTTPS, the local socket, the cluster listener.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(CURL REQUIRED)
nw_room(client LINK nw_base nw_host_syntax nw_proto Boost::json CURL::libcurl nw_yaml TEST_LINK nw_cli)
target_include_directories(nw_client PUBLIC ${CMAKE_SOURCE_DIR}/cli)
