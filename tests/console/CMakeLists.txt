# Tests the web console in headless Chromium. Debian installs Selenium only for its own Python.
if(NW_FUZZ)
	return()
endif()
set(Python3_EXECUTABLE /usr/bin/python3)
nw_live_programs(console)
nw_python_test(console_form_edits form_edits_test.py)
nw_timing(console_scale)
nw_start_first(console_pages)
