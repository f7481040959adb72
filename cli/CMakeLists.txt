# The commands of neuwerkctl.
nw_module(cli LINK nw_cli_capture nw_cli_sandbox nw_cli_session nw_crypto nw_feed_formats)
if(TARGET cli_test)
	# gRPC and abseil are not built with TSan: what it sees inside them is not ours.
	set_tests_properties(cli_test PROPERTIES ENVIRONMENT TSAN_OPTIONS=ignore_noninstrumented_modules=1)
endif()

add_executable(neuwerkctl neuwerkctl_main.cpp)
target_link_libraries(neuwerkctl PRIVATE nw_cli)
