# The host that neuwerkd runs on: its links, addresses, routes and settings.
find_package(PkgConfig REQUIRED)
pkg_check_modules(libmnl REQUIRED IMPORTED_TARGET libmnl)
nw_room(host LINK nw_config nw_nic PkgConfig::libmnl TEST_LINK nw_control)
