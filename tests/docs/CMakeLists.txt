# Every command of README, the tutorial and the how-to pages, typed on machines in namespaces. Root; label `live`.
if(NW_FUZZ)
	return()
endif()

add_test(NAME pages_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/pages_test.py)
add_test(NAME monitoring_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/monitoring_test.py)
add_test(NAME nat_page_test COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/nat_page_test.py)
nw_live_programs(docs)
