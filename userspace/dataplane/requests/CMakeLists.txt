# Finds the hosts that a client asks for in plain HTTP, while its TCP segments are forwarded.
pkg_check_modules(nghttp2 REQUIRED IMPORTED_TARGET libnghttp2)
nw_module(requests LINK nw_base nw_http_syntax nw_tls PkgConfig::nghttp2)
