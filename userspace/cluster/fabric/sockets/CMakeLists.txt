# Carries fabric frames in UDP datagrams, and in TLS streams over TCP or WebSocket.
nw_module(fabric_sockets LINK nw_fabric nw_tunnel OpenSSL::SSL)
nw_threads(fabric_sockets_test)
