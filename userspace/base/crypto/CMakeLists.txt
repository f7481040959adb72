# Keys, certificates and authenticated encryption.
pkg_check_modules(crypto REQUIRED IMPORTED_TARGET libcrypto)
nw_module(crypto LINK nw_base PkgConfig::crypto Boost::json)
