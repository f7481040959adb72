# Observation: audit findings, telemetry, wiretap, archives. libarchive is seen by archive.cpp only.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(PkgConfig REQUIRED)
pkg_check_modules(libarchive REQUIRED IMPORTED_TARGET libarchive)
nw_room(observe LINK nw_hosts nw_storage nw_proto Boost::json PkgConfig::libarchive)
nw_threads(observe_test)
