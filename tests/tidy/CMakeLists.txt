# Tests scripts/tidy and its linters.
if(NOT NW_FUZZ)
	add_test(NAME tidy_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy_test.py)
	add_test(NAME lint_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
endif()
