# What a client says first in TLS and QUIC. Pure.
find_package(OpenSSL REQUIRED)
nw_room(tls LINK nw_base OpenSSL::Crypto)
