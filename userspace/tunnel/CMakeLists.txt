# A stream of bytes through a WebSocket.
find_package(OpenSSL REQUIRED)
nw_room(tunnel LINK nw_base OpenSSL::SSL)
