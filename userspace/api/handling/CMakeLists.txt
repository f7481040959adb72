# Interfaces and helpers shared by request handlers.
# libcurl is seen by outbound.cpp only, RE2 by wiretap_filter.cpp.
pkg_check_modules(curl REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(re2 REQUIRED IMPORTED_TARGET re2)
nw_module(handling LINK nw_host_syntax nw_http nw_state PkgConfig::curl PkgConfig::re2)
