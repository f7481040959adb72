# The version of this build.
# It is a library of its own, so that a commit links only the programs that print it.
set(source ${CMAKE_CURRENT_BINARY_DIR}/version.cpp)
add_custom_target(nw_version_source
	COMMAND ${CMAKE_COMMAND} -DRELEASE=${PROJECT_VERSION} -DOUTPUT=${source} -P ${CMAKE_CURRENT_SOURCE_DIR}/write_version.cmake
	WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}
	BYPRODUCTS ${source})
add_library(nw_version STATIC ${source})
target_include_directories(nw_version PUBLIC ${nw_include_folders})
