# Byte streams over WebSocket.
nw_module(tunnel LINK nw_base OpenSSL::SSL)
