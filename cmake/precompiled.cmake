# Headers that are parsed once for many files, so that ccache serves what is compiled with them to another checkout.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
	add_compile_options(-fpch-preprocess) # ccache has to see which one was used
	set(nw_precompiled_ending gch)
else()
	add_compile_options("SHELL:-Xclang -fno-pch-timestamp") # or ccache never has it
	set(CMAKE_CXX_COMPILE_OPTIONS_USE_PCH -include-pch <PCH_FILE>) # behind -Xclang ccache keeps the checkout's path
	set(nw_precompiled_ending pch)
endif()

# nw_follow_system_headers(FOLDER): a package upgrade leaves headers with old modification times, which ninja takes for
# unchanged. clang then refuses the precompiled header. So it depends on a file that lists the sizes of the headers.
function(nw_follow_system_headers folder)
	file(READ ${folder}/headers.d dependencies)
	string(REGEX MATCHALL " /usr/[^ \n]+" headers "${dependencies}")
	set(sizes)
	foreach(header ${headers})
		string(STRIP ${header} header)
		file(SIZE ${header} size)
		list(APPEND sizes ${size})
	endforeach()
	file(CONFIGURE OUTPUT ${folder}/headers.sizes CONTENT "${sizes}")
	set_source_files_properties(${folder}/cmake_pch.hxx.cxx PROPERTIES OBJECT_DEPENDS ${folder}/headers.sizes)
endfunction()

# nw_precompile(TARGET header…): of the system's headers only. Two precompiled headers never have the same bytes: ccache
# takes the digest in the .sum beside them (CCACHE_PCH_EXTSUM), which is that of what the headers say.
function(nw_precompile target)
	target_precompile_headers(${target} PRIVATE ${ARGN})
	set(folder ${CMAKE_CURRENT_BINARY_DIR}/CMakeFiles/${target}.dir)
	list(TRANSFORM ARGN PREPEND "#include ")
	list(JOIN ARGN "\n" lines)
	file(WRITE ${folder}/headers.hxx "${lines}\n")
	execute_process(COMMAND ${CMAKE_CXX_COMPILER} -std=c++${CMAKE_CXX_STANDARD} -pthread -x c++ -E -P -dD ${folder}/headers.hxx
			-MD -MF ${folder}/headers.d
		OUTPUT_VARIABLE content COMMAND_ERROR_IS_FATAL ANY)
	string(SHA256 digest "${content}")
	file(WRITE ${folder}/cmake_pch.hxx.${nw_precompiled_ending}.sum ${digest})
	nw_follow_system_headers(${folder})
endfunction()
