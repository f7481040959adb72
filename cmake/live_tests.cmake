# Registers the tests that need root. Each runs through tests/isolated, so that many can run at the same time.
add_custom_target(live_programs) # everything that these tests start
# With a prefix, Python ignores the bytecode of its own library. Unless it may write, each test compiles that again.
set(nw_python_cache PYTHONPYCACHEPREFIX=${CMAKE_BINARY_DIR}/pycache PYTHONDONTWRITEBYTECODE=)

# nw_live_test(NAME COMMAND word… [LABELS label…]): the label is `live` unless others are given.
function(nw_live_test name)
	cmake_parse_arguments(live "" "" "COMMAND;LABELS" ${ARGN})
	if(NOT live_LABELS)
		set(live_LABELS live)
	endif()
	add_test(NAME ${name} COMMAND ${CMAKE_SOURCE_DIR}/tests/isolated ${live_COMMAND})
	set_tests_properties(${name} PROPERTIES
		LABELS "${live_LABELS}" SKIP_RETURN_CODE 77
		ENVIRONMENT "NW_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};${nw_python_cache}")
endfunction()

# nw_live_doctest(NAME SOURCES file… [LINK lib…]): a live test in C++.
function(nw_live_doctest name)
	nw_doctest_program(${name} ${ARGN})
	nw_live_test(${name} COMMAND $<TARGET_FILE:${name}>)
	add_dependencies(live_programs ${name})
endfunction()

# nw_timing(TEST…): these tests depend on wall-clock time, so no other live test runs beside them.
function(nw_timing)
	set_property(TEST ${ARGN} APPEND PROPERTY LABELS timing)
	set_tests_properties(${ARGN} PROPERTIES RUN_SERIAL ON)
endfunction()

# nw_mostly_waits(TEST…): these tests use little CPU time, so one of them runs in addition to the other live tests.
function(nw_mostly_waits)
	set_property(TEST ${ARGN} APPEND PROPERTY LABELS waits)
endfunction()

# nw_generic_mode(TEST…): the XDP mode does not matter to these tests, and generic mode halves the verifier's work.
function(nw_generic_mode)
	set_property(TEST ${ARGN} APPEND PROPERTY ENVIRONMENT NW_PORT_MODE=generic)
endfunction()

# nw_variants(TEST…): these tests repeat a feature of the first tier in a slower form, so the shards `variants` run them.
function(nw_variants)
	set_property(TEST ${ARGN} APPEND PROPERTY LABELS variant)
endfunction()

# nw_variant_cases(PREFIX_NAME pattern…): moves the cases of test_NAME.py that match a pattern to the variant PREFIX_NAME_variants.
function(nw_variant_cases test)
	list(JOIN ARGN " " patterns)
	string(REGEX REPLACE "^[^_]+(.*)$" "${CMAKE_CURRENT_SOURCE_DIR}/test\\1.py" program ${test})
	get_test_property(${test} LABELS labels)
	nw_live_test(${test}_variants COMMAND ${Python3_EXECUTABLE} ${program} LABELS ${labels} variant)
	set_property(TEST ${test}_variants APPEND PROPERTY ENVIRONMENT "NW_CASES=${patterns}")
	set_property(TEST ${test} APPEND PROPERTY ENVIRONMENT "NW_OMITTED_CASES=${patterns}")
endfunction()

# nw_start_first(TEST…): these tests take long, so ctest starts them before the others.
function(nw_start_first)
	set_tests_properties(${ARGN} PROPERTIES COST 1000)
endfunction()

# nw_live_programs(PREFIX [LABELS label…]): each test_NAME.py of this folder is the live test PREFIX_NAME.
function(nw_live_programs prefix)
	file(GLOB programs CONFIGURE_DEPENDS test_*.py)
	foreach(program ${programs})
		get_filename_component(name ${program} NAME_WE)
		string(REPLACE "test_" "${prefix}_" name ${name})
		nw_live_test(${name} COMMAND ${Python3_EXECUTABLE} ${program} ${ARGN})
	endforeach()
endfunction()
