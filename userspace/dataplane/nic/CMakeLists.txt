# Reads and prepares network interfaces, and chooses native or generic mode.
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
nw_module(nic LINK nw_base PkgConfig::LIBBPF nw_netlink)
