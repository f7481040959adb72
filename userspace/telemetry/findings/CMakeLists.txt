# Audit findings, telemetry and archives.
# libarchive is seen by archive.cpp and test_archive.h only.
pkg_check_modules(libarchive REQUIRED IMPORTED_TARGET libarchive)
nw_module(observe LINK nw_events nw_hosts nw_storage nw_proto Boost::json PkgConfig::libarchive)
nw_threads(observe_test)
