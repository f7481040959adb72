# Delivers signed policy bundles to data planes, without sockets or threads.
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
nw_module(distribution LINK nw_base nw_crypto nw_proto nw_set_lists Boost::json PkgConfig::xxhash)
