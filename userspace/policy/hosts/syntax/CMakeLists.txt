# Parses those entries, and derives them from regular expressions.
# Only entry.cpp includes libidn2 and libpsl.
pkg_check_modules(host_libraries REQUIRED IMPORTED_TARGET libidn2 libpsl)
nw_module(host_syntax LINK nw_hosts PkgConfig::host_libraries)
