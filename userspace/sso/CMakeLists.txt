# The login protocols of identity providers. Only jws.cpp includes libjose.
find_package(PkgConfig REQUIRED)
pkg_check_modules(jose REQUIRED IMPORTED_TARGET jose)
nw_room(sso LINK nw_integrations PkgConfig::jose)
