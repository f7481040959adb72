# The settings of SSO providers, the OpenID Connect and GitHub login protocols, and the mapping of claims to roles.
# Only jws.cpp includes libjose.
pkg_check_modules(jose REQUIRED IMPORTED_TARGET jose)
nw_module(sso LINK nw_handling PkgConfig::jose TEST_LINK nw_api)
nw_threads(sso_test)
