# Records packets with their verdicts and rules as pcapng.
# libpcap only compiles filter expressions.
pkg_check_modules(libpcap REQUIRED IMPORTED_TARGET libpcap)
nw_component(capture LINK nw_tap nw_control nw_members PkgConfig::libpcap)
nw_threads(capture_test)
