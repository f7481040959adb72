# Supervises the poller and notifies systemd.
pkg_check_modules(libsystemd REQUIRED IMPORTED_TARGET libsystemd)
nw_module(supervision LINK nw_event_feed nw_events nw_host nw_proto PkgConfig::libsystemd TEST_LINK nw_control)
nw_threads(supervision_test)
