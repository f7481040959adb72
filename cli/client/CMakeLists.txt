# The API client of neuwerkctl.
find_package(CURL REQUIRED)
nw_module(client LINK nw_base nw_crypto nw_host_syntax nw_proto Boost::json CURL::libcurl nw_yaml TEST_LINK nw_cli)
target_include_directories(nw_client PUBLIC ${CMAKE_SOURCE_DIR}/cli)
