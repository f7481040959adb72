# The HTTP server, routing, and the choice of the member that handles a request.
# Only these files see Beast and OpenSSL.
pkg_check_modules(tls REQUIRED IMPORTED_TARGET openssl)
nw_module(http LINK nw_base nw_console nw_crypto nw_identity nw_tunnel Boost::json PkgConfig::tls TEST_LINK nw_api)
nw_threads(http_test)
