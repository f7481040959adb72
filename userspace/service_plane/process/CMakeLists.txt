# The program neuwerk-proxy, and the service through which neuwerkd controls it.
find_package(CLI11 REQUIRED)
nw_room(proxy_process LINK nw_proxy nw_events nw_live_policy nw_steering nw_proto)

add_executable(neuwerk-proxy proxy_main.cpp)
target_link_libraries(neuwerk-proxy PRIVATE nw_proxy_process nw_verdicts CLI11::CLI11)
