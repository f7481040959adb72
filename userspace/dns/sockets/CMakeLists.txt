# The proxy on a thread of its own, over UDP, TCP and TLS.
add_compile_options($<$<CONFIG:Release>:-O3>)
find_package(Boost 1.81 REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Threads REQUIRED)
nw_room(names_sockets LINK nw_names Boost::headers OpenSSL::SSL Threads::Threads)
