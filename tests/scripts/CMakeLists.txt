# Tests of the scripts: installation, the test runner, and the isolation of live tests.
if(NOT NW_FUZZ)
	add_test(NAME scripts_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/scripts_test.py)
	add_test(NAME suite_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/suite_test.py)
	nw_live_programs(scripts)
endif()
