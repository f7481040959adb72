# Parses the address and hostname lists of third parties. It has no sockets, files or clock.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(PkgConfig REQUIRED)
pkg_check_modules(libarchive REQUIRED IMPORTED_TARGET libarchive)
nw_room(feed_formats LINK nw_base nw_host_syntax Boost::json PkgConfig::libarchive)
