# Selects the compilers: this distribution's clang for BPF, and GCC or (with NW_CLANG) clang for the rest. Include it before project().
option(NW_CLANG "compile with clang and link with lld, against the C++ library of GCC" OFF)
foreach(name nw_llvm nw_bpf_clang)
	execute_process(COMMAND bash -c ". scripts/lib/platform.sh && printf %s $${name}"
		WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE ${name} COMMAND_ERROR_IS_FATAL ANY)
endforeach()
if(NW_CLANG)
	find_program(CMAKE_C_COMPILER clang-${nw_llvm} REQUIRED)
	find_program(CMAKE_CXX_COMPILER clang++-${nw_llvm} REQUIRED)
	# By itself, clang finds only the distribution's GCC.
	execute_process(COMMAND g++ -print-libgcc-file-name OUTPUT_VARIABLE libgcc OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
	cmake_path(GET libgcc PARENT_PATH gcc_folder)
	cmake_path(NORMAL_PATH gcc_folder)
	set(CMAKE_CXX_FLAGS_INIT --gcc-install-dir=${gcc_folder})
	set(CMAKE_LINKER_TYPE LLD)
endif()
