# Tests scripts/tidy and its linters.
if(NOT NW_FUZZ)
	nw_python_test(tidy_test tidy_test.py)
	nw_python_test(lint_test lint_test.py)
endif()
