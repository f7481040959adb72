# State: the replicated records.
find_package(PkgConfig REQUIRED)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
nw_room(state BY_FILE LINK nw_records nw_consensus nw_crypto nw_storage nw_proto PkgConfig::zstd)
if(TARGET state_test)
	set_property(TEST state_test APPEND PROPERTY LABELS threads)
endif()
