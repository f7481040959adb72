# Netlink sockets, and the kernel's links, addresses, routes, routing rules and neighbours.
pkg_check_modules(libmnl REQUIRED IMPORTED_TARGET libmnl)
nw_module(netlink LINK nw_base PkgConfig::libmnl)
