# Reads the server name (SNI) of a ClientHello over TCP or QUIC, and the server's certificates.
# Pure.
nw_module(tls LINK nw_base OpenSSL::Crypto)
