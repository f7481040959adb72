# A member of a fabric on real sockets.
find_package(OpenSSL REQUIRED)
nw_room(fabric_sockets LINK nw_fabric nw_tunnel OpenSSL::SSL)
nw_threads(fabric_sockets_test)
