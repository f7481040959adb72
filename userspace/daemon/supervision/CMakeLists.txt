# The poller's process, and what neuwerkd asks it.
find_package(PkgConfig REQUIRED)
pkg_check_modules(libsystemd REQUIRED IMPORTED_TARGET libsystemd)
nw_room(supervision LINK nw_events nw_host nw_proto PkgConfig::libsystemd TEST_LINK nw_control)
nw_threads(supervision_test)
