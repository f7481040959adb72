# What handlers work with. libcurl is seen by outbound.cpp only, RE2 by wiretap_filter.cpp.
find_package(PkgConfig REQUIRED)
pkg_check_modules(curl REQUIRED IMPORTED_TARGET libcurl)
pkg_check_modules(re2 REQUIRED IMPORTED_TARGET re2)
nw_room(handling LINK nw_host_syntax nw_http nw_state PkgConfig::curl PkgConfig::re2)
