# The table of pinned maps, which neuwerkd and the poller open.
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
nw_module(maps LINK nw_base PkgConfig::LIBBPF)
