# Decides how much each module is optimised; docs/internals/decisions/0019-what-is-compiled-how.md gives the reasons.
option(NW_QUICK_BUILD "optimise only the code that the tests spend most time in; needs clang" OFF)

# These expressions match the folder of a module.
set(nw_quick_build_O1 "^userspace/(base(/http|/tls|/yaml)?$|policy|dataplane|proxy|cluster/(fabric|distribution)$|controller/sets/addresses|features/dns/proxy)")
set(nw_release_O3 "^userspace/(base/yaml|(policy|dataplane)(/.*)?|features/dns/.*)$")

# -g1 is enough for file names and line numbers in a stack trace.
if(NW_QUICK_BUILD)
	string(REPLACE "-O2 -g" "-O0 -g1" CMAKE_CXX_FLAGS_RELWITHDEBINFO "${CMAKE_CXX_FLAGS_RELWITHDEBINFO}")
else()
	string(REPLACE "-O2 -g" "-O1 -g1" CMAKE_CXX_FLAGS_RELWITHDEBINFO "${CMAKE_CXX_FLAGS_RELWITHDEBINFO}")
endif()
string(REPLACE "-O3" "-O2" CMAKE_CXX_FLAGS_RELEASE "${CMAKE_CXX_FLAGS_RELEASE}")
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU)
	# At -O1, GCC 12 reports false positives inside std::string and std::optional. A release keeps these warnings.
	string(APPEND CMAKE_CXX_FLAGS_RELWITHDEBINFO " -Wno-array-bounds -Wno-maybe-uninitialized -Wno-stringop-overread")
endif()

# A sanitizer has to instrument the templates too, so its builds keep their own copies.
if(NW_QUICK_BUILD AND NOT NW_SANITIZE)
	add_library(nw_optimised_templates OBJECT ${CMAKE_CURRENT_LIST_DIR}/optimised_templates.cpp)
	target_compile_options(nw_optimised_templates PRIVATE -O2)
	add_link_options($<TARGET_OBJECTS:nw_optimised_templates>) # before the objects of the program
	link_libraries($<TARGET_OBJECTS:nw_optimised_templates>) # for the dependency
endif()

# nw_optimised(TARGET): gives the target the precompiled headers, and optimises it in a quick build too.
function(nw_optimised target)
	if(NW_QUICK_BUILD)
		nw_precompiled(${target} nw_optimised_headers)
	else()
		nw_precompiled(${target} nw_headers)
	endif()
endfunction()

# nw_optimise_by_folder(TARGET): sets the optimisation and the precompiled headers of a module's library.
function(nw_optimise_by_folder target)
	file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
	if(folder MATCHES "${nw_quick_build_O1}")
		nw_optimised(${target})
	else()
		nw_precompiled(${target} nw_headers)
	endif()
	if(folder MATCHES "${nw_release_O3}")
		target_compile_options(${target} PRIVATE $<$<CONFIG:Release>:-O3>)
	endif()
endfunction()
