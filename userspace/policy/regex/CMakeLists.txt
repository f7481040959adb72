# Checks and matches the regular expressions of a policy with RE2.
pkg_check_modules(re2 REQUIRED IMPORTED_TARGET re2)
nw_room(regex LINK PkgConfig::re2)
