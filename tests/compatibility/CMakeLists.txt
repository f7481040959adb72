# Tests that this tree keeps the public names of every release.
if(NOT NW_FUZZ)
	add_test(NAME promises_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/test_promises.py)
endif()
