# Checks and matches the regular expressions of a policy.
pkg_check_modules(re2 REQUIRED IMPORTED_TARGET re2)
nw_module(regex LINK PkgConfig::re2)
