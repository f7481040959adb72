# Talks to the kernel over netlink.
find_package(PkgConfig REQUIRED)
pkg_check_modules(libmnl REQUIRED IMPORTED_TARGET libmnl)
nw_room(netlink LINK nw_base PkgConfig::libmnl)
