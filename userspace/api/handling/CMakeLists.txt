# Interfaces and helpers shared by request handlers.
# Only outbound.cpp uses libcurl, and only wiretap_filter.cpp uses RE2.
pkg_check_modules(curl REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(re2 REQUIRED IMPORTED_TARGET re2)
nw_module(handling LINK nw_host_syntax nw_http nw_json_body nw_state PkgConfig::curl PkgConfig::re2)
