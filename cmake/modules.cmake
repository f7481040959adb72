# Builds a module: one static library from its .cpp files, and one test program from its *_test.cpp files.
add_library(nw_doctest STATIC ${CMAKE_SOURCE_DIR}/tests/doctest_main.cpp)
target_link_libraries(nw_doctest PUBLIC doctest::doctest)
target_compile_options(nw_doctest PRIVATE -O0)

# nw_module(NAME [LINK lib…]): adds the library nw_NAME, and NAME_test if the folder has tests. With BY_FILE each source
# file has its own object, which a mutant program can replace.
function(nw_module name)
	cmake_parse_arguments(module "BY_FILE" "" "LINK;TEST_LINK" ${ARGN})
	file(GLOB sources CONFIGURE_DEPENDS *.cpp)
	file(GLOB tests CONFIGURE_DEPENDS *_test.cpp)
	list(FILTER sources EXCLUDE REGEX "(_test|_main)\\.cpp$")
	if(sources)
		if(NOT module_BY_FILE)
			nw_unity(sources nw_${name})
		endif()
		add_library(nw_${name} STATIC ${sources})
		nw_optimise_by_folder(nw_${name})
		set(scope PUBLIC)
	else()
		add_library(nw_${name} INTERFACE)
		set(scope INTERFACE)
	endif()
	target_include_directories(nw_${name} ${scope} ${nw_include_folders})
	target_link_libraries(nw_${name} ${scope} ${module_LINK})
	if(tests AND NOT NW_FUZZ)
		nw_test(${name}_test SOURCES ${tests} LINK nw_${name} ${module_TEST_LINK})
	endif()
endfunction()

# nw_component(NAME …): the same as nw_module, for a module with a component. neuwerkd links all of them.
add_library(nw_components INTERFACE)
function(nw_component name)
	nw_module(${name} ${ARGN})
	target_link_libraries(nw_components INTERFACE nw_${name})
endfunction()

# nw_doctest_program(NAME SOURCES file… [LINK lib…]): a doctest program.
function(nw_doctest_program name)
	cmake_parse_arguments(test "" "" "SOURCES;LINK" ${ARGN})
	nw_unity(test_SOURCES ${name})
	add_executable(${name} ${test_SOURCES})
	nw_precompiled(${name} nw_test_headers)
	target_include_directories(${name} PRIVATE ${nw_include_folders})
	target_link_libraries(${name} PRIVATE nw_doctest ${test_LINK})
endfunction()

# nw_test(NAME SOURCES file… [LINK lib…]): a doctest program that ctest runs.
function(nw_test name)
	nw_doctest_program(${name} ${ARGN})
	add_test(NAME ${name} COMMAND ${name})
	set_tests_properties(${name} PROPERTIES LABELS doctest)
endfunction()

# nw_threads(TEST…): they run under ThreadSanitizer, too. Libraries are not built with it: what it sees inside gRPC,
# Boost or SQLite is not ours.
function(nw_threads)
	foreach(test ${ARGN})
		if(TARGET ${test})
			set_property(TEST ${test} APPEND PROPERTY LABELS threads)
			set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT TSAN_OPTIONS=ignore_noninstrumented_modules=1)
		endif()
	endforeach()
endfunction()

# nw_paths(FILE NAME=path…): defines paths of the checkout for one source file. Call it before nw_module. A definition for
# the whole target would make ccache compile all of it again in another checkout.
function(nw_paths file)
	foreach(pair ${ARGN})
		string(REPLACE "=" ";" pair ${pair})
		list(GET pair 0 name)
		list(GET pair 1 path)
		set_property(SOURCE ${file} APPEND PROPERTY COMPILE_DEFINITIONS ${name}="${CMAKE_SOURCE_DIR}/${path}")
	endforeach()
endfunction()
