# Unity builds: the files of a room are compiled in batches, because most of what a file costs is its headers.
option(NW_UNITY "compile the files of a room in batches, instead of each by itself" OFF)
# A wrapper in the PATH, such as that of pyenv, takes longer to start than the script takes to run.
execute_process(COMMAND ${Python3_EXECUTABLE} -c "import sys; print(sys.executable)"
	OUTPUT_VARIABLE nw_python OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)

# nw_unity(LIST NAME): replaces the source files in the list variable by batches of them. A file with options or
# definitions of its own stays by itself: they have to be set before.
function(nw_unity list name)
	if(NOT NW_UNITY)
		return()
	endif()
	set(alone)
	set(together)
	foreach(file ${${list}})
		get_filename_component(file ${file} ABSOLUTE)
		get_source_file_property(definitions ${file} COMPILE_DEFINITIONS)
		get_source_file_property(options ${file} COMPILE_OPTIONS)
		if(definitions OR options)
			list(APPEND alone ${file})
		else()
			list(APPEND together ${file})
		endif()
	endforeach()
	execute_process(
		COMMAND ${nw_python} -BS ${CMAKE_SOURCE_DIR}/scripts/lib/unity.py
			${CMAKE_CURRENT_BINARY_DIR}/unity/${name} ${together}
		OUTPUT_VARIABLE batches OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
	string(REPLACE "\n" ";" batches "${batches}")
	set(${list} ${alone} ${batches} PARENT_SCOPE)
endfunction()
