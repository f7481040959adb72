# Tests the web console in headless Chromium. Debian installs Selenium only for its own Python.
if(NW_FUZZ)
	return()
endif()
set(Python3_EXECUTABLE /usr/bin/python3)
nw_live_programs(console)
nw_timing(console_scale)
nw_start_first(console_pages)
