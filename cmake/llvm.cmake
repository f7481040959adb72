# Selects this distribution's clang: always for BPF, and with NW_CLANG for everything. Include it before project().
option(NW_CLANG "compile with clang and link with lld" OFF)
foreach(name nw_llvm nw_bpf_clang)
	execute_process(COMMAND bash -c ". scripts/lib/platform.sh && printf %s $${name}"
		WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE ${name} COMMAND_ERROR_IS_FATAL ANY)
endforeach()
if(NW_CLANG)
	find_program(CMAKE_C_COMPILER clang-${nw_llvm} REQUIRED)
	find_program(CMAKE_CXX_COMPILER clang++-${nw_llvm} REQUIRED)
	set(CMAKE_EXE_LINKER_FLAGS_INIT -fuse-ld=lld-${nw_llvm})
endif()
