# Selects this distribution's clang: always for BPF, and with NW_CLANG for everything. Include it before project().
option(NW_CLANG "compile with clang and link with lld" OFF)
execute_process(COMMAND ${CMAKE_SOURCE_DIR}/scripts/lib/llvm
	OUTPUT_VARIABLE nw_llvm OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
if(NW_CLANG)
	find_program(CMAKE_C_COMPILER clang-${nw_llvm} REQUIRED)
	find_program(CMAKE_CXX_COMPILER clang++-${nw_llvm} REQUIRED)
	set(CMAKE_EXE_LINKER_FLAGS_INIT -fuse-ld=lld-${nw_llvm})
endif()
