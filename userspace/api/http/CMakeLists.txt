# Connections, requests, and which member answers them. Only these files see Beast and OpenSSL.
find_package(PkgConfig REQUIRED)
pkg_check_modules(tls REQUIRED IMPORTED_TARGET openssl)
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_room(http LINK nw_base nw_console nw_crypto nw_identity nw_tunnel Boost::json PkgConfig::tls TEST_LINK nw_api)
nw_threads(http_test)
