# The user that neuwerkd and the poller run as, and the change to that user.
pkg_check_modules(libcap REQUIRED IMPORTED_TARGET libcap)
nw_module(accounts LINK nw_base PkgConfig::libcap)
