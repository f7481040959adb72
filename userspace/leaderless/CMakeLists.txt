# Leaderless replication of records, without sockets, threads or a disk.
find_package(PkgConfig REQUIRED)
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)
nw_room(leaderless LINK nw_base nw_proto PkgConfig::xxhash)
add_subdirectory(store)
add_subdirectory(node)
