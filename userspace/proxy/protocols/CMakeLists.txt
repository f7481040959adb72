# The protocols of the proxy, without sockets. Only these files see Beast and nghttp2.
find_package(PkgConfig REQUIRED)
pkg_check_modules(nghttp2 REQUIRED IMPORTED_TARGET libnghttp2)
nw_room(proxy_protocols LINK nw_base nw_inspection nw_tls PkgConfig::nghttp2)
