# The files of the web console, bundled from console/.
# A change in console/ compiles only the generated file.
set(console ${CMAKE_SOURCE_DIR}/console)
set(bundler ${CMAKE_SOURCE_DIR}/scripts/lib/bundle_console.py)
file(GLOB_RECURSE sources CONFIGURE_DEPENDS ${console}/src/*)
add_custom_command(
	OUTPUT files.cpp
	COMMAND ${bundler} files.cpp
	DEPENDS ${sources} ${bundler} ${console}/package-lock.json ${console}/tsconfig.json
	COMMENT "Bundling the web console"
	VERBATIM)
add_library(nw_console STATIC files.cpp)
target_include_directories(nw_console PRIVATE ${CMAKE_SOURCE_DIR}/userspace)
