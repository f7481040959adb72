# Network interfaces as data ports: their properties, their settings, and the choice of the mode.
find_package(PkgConfig REQUIRED)
pkg_check_modules(LIBBPF REQUIRED IMPORTED_TARGET libbpf)
pkg_check_modules(LIBMNL REQUIRED IMPORTED_TARGET libmnl)
nw_room(nic LINK nw_base PkgConfig::LIBBPF PkgConfig::LIBMNL)
