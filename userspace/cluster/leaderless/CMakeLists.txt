# Replicates versions of records without a leader, sockets or threads.
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
nw_module(leaderless LINK nw_base nw_proto PkgConfig::xxhash)
