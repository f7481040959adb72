# Adds each folder of tests that span modules.

set(Python3_EXECUTABLE ${nw_python_with_packages})

# nw_python_test(NAME FILE): a Python test that needs no root. It can import tests/lab and the modules of scripts/lib.
function(nw_python_test name file)
	add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${file})
	set_tests_properties(${name} PROPERTIES ENVIRONMENT PYTHONPATH=${CMAKE_SOURCE_DIR}/tests:${CMAKE_SOURCE_DIR}/scripts/lib)
endfunction()

file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(folder ${folders})
	get_filename_component(folder ${folder} DIRECTORY)
	add_subdirectory(${folder})
endforeach()
if(NOT NW_FUZZ)
	add_dependencies(live_programs product nw_bench powerloss_writer nw_swarm nw_meddler nw_fabric_member nw_resolver)
endif()
