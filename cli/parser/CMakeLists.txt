# Parses the command line of neuwerkctl, and suggests corrections.
# The table of commands is generated from cli/declarations, and cli/commands.cpp lists their handlers.
nw_module(cli_parser LINK nw_version nw_client nw_cli)

set(generator ${CMAKE_SOURCE_DIR}/scripts/lib/cli_table.py)
file(GLOB declarations CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/cli/declarations/*.toml)
add_custom_command(
	OUTPUT declarations.cpp
	COMMAND ${Python3_EXECUTABLE} -B ${generator} ${CMAKE_SOURCE_DIR} declarations.cpp
	DEPENDS ${generator} ${CMAKE_SOURCE_DIR}/scripts/lib/cli_declarations.py ${declarations}
	COMMENT "commands of neuwerkctl")
target_sources(nw_cli_parser PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/declarations.cpp)
# It runs once, and optimising one function of that size takes the compiler long.
set_source_files_properties(${CMAKE_CURRENT_BINARY_DIR}/declarations.cpp PROPERTIES COMPILE_OPTIONS -O0 SKIP_PRECOMPILE_HEADERS ON)
