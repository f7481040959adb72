# Parses the address and hostname lists that others publish.
# It has no sockets, files or clock.
pkg_check_modules(libarchive REQUIRED IMPORTED_TARGET libarchive)
nw_module(feed_formats LINK nw_base nw_host_syntax Boost::json PkgConfig::libarchive)
