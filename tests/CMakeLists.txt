# Adds each folder of tests that span modules.
file(GLOB folders CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} */CMakeLists.txt)
foreach(folder ${folders})
	get_filename_component(folder ${folder} DIRECTORY)
	add_subdirectory(${folder})
endforeach()
if(NOT NW_FUZZ)
	add_dependencies(live_programs product nw_bench powerloss_writer nw_swarm nw_meddler nw_fabric_member nw_resolver)
endif()
