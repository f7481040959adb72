# The proxy's HTTP/1, HTTP/2 and relay logic, without sockets or threads.
# In the proxy, only these files see Beast and nghttp2.
pkg_check_modules(nghttp2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(decoders REQUIRED IMPORTED_TARGET zlib libbrotlidec libzstd)
pkg_check_modules(brotli_encoder REQUIRED IMPORTED_TARGET libbrotlienc)
nw_module(proxy_protocols LINK nw_requests nw_base nw_http_syntax nw_inspection nw_tls PkgConfig::nghttp2 PkgConfig::decoders
	TEST_LINK PkgConfig::brotli_encoder)
