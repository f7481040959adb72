# Network interfaces as data ports: their properties, their settings, and the choice of the mode.
find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
nw_room(nic LINK nw_base PkgConfig::LIBBPF nw_netlink)
