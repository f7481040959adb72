# Looks up addresses and SRV records with c-ares.
find_package(PkgConfig REQUIRED)
pkg_check_modules(cares REQUIRED IMPORTED_TARGET libcares)
nw_room(lookup LINK nw_base PkgConfig::cares)
