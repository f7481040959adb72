# The OpenID Connect and GitHub login protocols, and the mapping of claims to roles.
# Only jws.cpp includes libjose.
pkg_check_modules(jose REQUIRED IMPORTED_TARGET jose)
nw_module(sso LINK nw_integrations PkgConfig::jose)
