# How a room is built: one static library from its .cpp files, one test program from its *_test.cpp files.

# nw_room(NAME [LINK lib…]): the library nw_NAME and, where tests stand beside the code, NAME_test. With BY_FILE each
# source file has an object of its own: programs with seeded bugs put theirs in its place.
function(nw_room name)
	cmake_parse_arguments(room "BY_FILE" "" "LINK;TEST_LINK" ${ARGN})
	file(GLOB sources CONFIGURE_DEPENDS *.cpp)
	file(GLOB tests CONFIGURE_DEPENDS *_test.cpp)
	list(FILTER sources EXCLUDE REGEX "(_test|_main)\\.cpp$")
	if(sources)
		if(NOT room_BY_FILE)
			nw_unity(sources nw_${name})
		endif()
		add_library(nw_${name} STATIC ${sources})
		nw_precompiled(nw_${name} nw_headers)
		set(scope PUBLIC)
	else()
		add_library(nw_${name} INTERFACE)
		set(scope INTERFACE)
	endif()
	target_include_directories(nw_${name} ${scope} ${CMAKE_SOURCE_DIR}/userspace ${CMAKE_SOURCE_DIR}/bpf)
	target_link_libraries(nw_${name} ${scope} ${room_LINK})
	if(tests AND NOT NW_FUZZ)
		nw_unity(tests ${name}_test)
		nw_test(${name}_test SOURCES ${tests} LINK nw_${name} ${room_TEST_LINK})
	endif()
endfunction()

# nw_test(NAME SOURCES file… [LINK lib…]): a doctest program that ctest runs.
function(nw_test name)
	cmake_parse_arguments(test "" "" "SOURCES;LINK" ${ARGN})
	add_executable(${name} ${test_SOURCES})
	nw_precompiled(${name} nw_doctest)
	target_include_directories(${name} PRIVATE ${CMAKE_SOURCE_DIR}/userspace ${CMAKE_SOURCE_DIR}/bpf)
	target_link_libraries(${name} PRIVATE nw_doctest ${test_LINK})
	add_test(NAME ${name} COMMAND ${name})
endfunction()

# nw_threads(TEST…): they run under ThreadSanitizer, too. Libraries are not built with it: what it sees inside gRPC,
# Boost or SQLite is not ours.
function(nw_threads)
	foreach(test ${ARGN})
		if(TARGET ${test})
			set_tests_properties(${test} PROPERTIES
				LABELS threads ENVIRONMENT TSAN_OPTIONS=ignore_noninstrumented_modules=1)
		endif()
	endforeach()
endfunction()

# nw_paths(FILE NAME=path…): paths of the checkout for one source file, before its room. Where a whole target knew them,
# ccache would compile all of it again in the next checkout.
function(nw_paths file)
	foreach(pair ${ARGN})
		string(REPLACE "=" ";" pair ${pair})
		list(GET pair 0 name)
		list(GET pair 1 path)
		set_property(SOURCE ${file} APPEND PROPERTY COMPILE_DEFINITIONS ${name}="${CMAKE_SOURCE_DIR}/${path}")
	endforeach()
endfunction()

# nw_precompiled(TARGET FROM): the headers that nearly every file includes are parsed once, by FROM.
function(nw_precompiled target from)
	target_precompile_headers(${target} REUSE_FROM ${from})
endfunction()

# nw_live_programs(PREFIX TIMEOUT seconds [LABELS label…]): each test_NAME.py of this folder is the test PREFIX_NAME,
# which needs root and runs alone; its label is `live` unless others are given.
function(nw_live_programs prefix)
	cmake_parse_arguments(live "" TIMEOUT LABELS ${ARGN})
	if(NOT live_LABELS)
		set(live_LABELS live)
	endif()
	file(GLOB programs CONFIGURE_DEPENDS test_*.py)
	foreach(program ${programs})
		get_filename_component(name ${program} NAME_WE)
		string(REPLACE "test_" "${prefix}_" name ${name})
		add_test(NAME ${name} COMMAND ${Python3_EXECUTABLE} -B ${program})
		set_tests_properties(${name} PROPERTIES
			LABELS "${live_LABELS}" RUN_SERIAL ON TIMEOUT ${live_TIMEOUT} SKIP_RETURN_CODE 77
			ENVIRONMENT NW_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
	endforeach()
endfunction()
