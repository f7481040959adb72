# Precompiles headers in such a way that ccache serves the objects that use them to another checkout.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
	add_compile_options(-fpch-preprocess) # ccache has to see which one was used.
	set(nw_precompiled_ending gch)
else()
	add_compile_options("SHELL:-Xclang -fno-pch-timestamp") # A timestamp would prevent every cache hit.
	set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -include-pch <PCH_FILE>) # After -Xclang, ccache keeps the checkout's path.
	set(nw_precompiled_ending pch)
endif()

# nw_write_includes(FILE header…): writes a file that includes the headers.
function(nw_write_includes file)
	list(TRANSFORM ARGN PREPEND "#include ")
	list(JOIN ARGN "\n" lines)
	file(WRITE ${file} "${lines}\n")
endfunction()

# nw_follow_system_headers(header…): writes headers.digests, which changes with any system header that these include.
# A package upgrade leaves old modification times, so ninja would keep a precompiled header that clang then refuses.
function(nw_follow_system_headers)
	nw_write_includes(${CMAKE_BINARY_DIR}/all_headers.hxx ${ARGN})
	separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS}")
	execute_process(
		COMMAND ${CMAKE_CXX_COMPILER} ${flags} -std=c++${CMAKE_CXX_STANDARD} -pthread -M ${CMAKE_BINARY_DIR}/all_headers.hxx
		OUTPUT_VARIABLE dependencies COMMAND_ERROR_IS_FATAL ANY)
	string(REGEX MATCHALL " /[^ \n]+" headers "${dependencies}")
	list(FILTER headers EXCLUDE REGEX "/all_headers.hxx$")
	list(SORT headers)
	set(digests)
	foreach(header ${headers})
		string(STRIP ${header} header)
		file(MD5 ${header} digest)
		string(APPEND digests "${digest}\n")
	endforeach()
	file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/headers.digests CONTENT "${digests}")
endfunction()

# nw_precompile(TARGET HEADERS header… [OPTIONS flag…]): adds a library that consists of a precompiled header.
# Its bytes differ in every build, so ccache reads the .sum file beside it instead (CCACHE_PCH_EXTSUM).
function(nw_precompile target)
	cmake_parse_arguments(precompiled "" "" "HEADERS;OPTIONS" ${ARGN})
	file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/headers.cpp CONTENT "// Has headers only.\n")
	add_library(${target} STATIC EXCLUDE_FROM_ALL ${CMAKE_BINARY_DIR}/headers.cpp)
	target_compile_options(${target} PRIVATE ${precompiled_OPTIONS})
	target_precompile_headers(${target} PRIVATE ${precompiled_HEADERS})
	set_target_properties(${target} PROPERTIES NW_OPTIONS "${precompiled_OPTIONS}" CXX_COMPILER_LAUNCHER "")
	set(base ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir/cmake_pch.hxx)
	file(SHA256 ${CMAKE_BINARY_DIR}/headers.digests digest)
	file(CONFIGURE OUTPUT ${base}.${nw_precompiled_ending}.sum CONTENT "${digest} ${precompiled_HEADERS}")
	set_source_files_properties(${base}.cxx PROPERTIES OBJECT_DEPENDS ${CMAKE_BINARY_DIR}/headers.digests)
endfunction()

# nw_precompiled(TARGET FROM): compiles the target with the precompiled header of FROM, and with the same options.
function(nw_precompiled target from)
	get_target_property(options ${from} NW_OPTIONS)
	target_compile_options(${target} PRIVATE ${options})
	target_precompile_headers(${target} REUSE_FROM ${from})
endfunction()
