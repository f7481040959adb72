# The program neuwerk-proxy, with its privileges and its control socket.
nw_module(proxy_process LINK nw_accounts nw_proxy nw_events nw_live_policy nw_routing nw_steering nw_proto)
target_include_directories(nw_proxy_process PRIVATE ${CMAKE_BINARY_DIR}/bpf)
add_dependencies(nw_proxy_process neuwerk_skeleton)

add_executable(neuwerk-proxy proxy_main.cpp)
target_link_libraries(neuwerk-proxy PRIVATE nw_proxy_process nw_verdicts CLI11::CLI11)
