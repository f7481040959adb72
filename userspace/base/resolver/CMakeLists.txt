# Looks up addresses and SRV records for the node's own connections.
pkg_check_modules(cares REQUIRED IMPORTED_TARGET libcares)
nw_module(lookup LINK nw_base PkgConfig::cares)
target_compile_definitions(nw_lookup PRIVATE CARES_NO_DEPRECATED) # Debian 12 lacks the replacements.
