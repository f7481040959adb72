# Tests that this tree keeps the public names of every release.
if(NOT NW_FUZZ)
	nw_python_test(promises_test test_promises.py)
endif()
