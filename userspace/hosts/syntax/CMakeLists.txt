# Parses the entries of match.hosts. Only entry.cpp includes libidn2 and libpsl.
find_package(PkgConfig REQUIRED)
pkg_check_modules(host_libraries REQUIRED IMPORTED_TARGET libidn2 libpsl)
nw_room(host_syntax LINK nw_hosts PkgConfig::host_libraries)
