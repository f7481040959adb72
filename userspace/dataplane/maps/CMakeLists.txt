# The table of pinned maps, which neuwerkd and the poller share.
find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
nw_room(maps LINK nw_base PkgConfig::LIBBPF)
