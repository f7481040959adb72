# Neuwerk: an egress firewall and NAT appliance. Each module builds one library; LAYERS lists their dependencies.
cmake_minimum_required(VERSION 4.4)
include(cmake/compilers.cmake)
project(neuwerk VERSION 0.1.0 LANGUAGES C CXX)

# Debian's cross compiler builds for arm64.
if(CMAKE_CXX_COMPILER_ID STREQUAL GNU AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16 AND NOT CMAKE_CROSSCOMPILING)
	message(FATAL_ERROR "the build needs GCC 16 or later, and ${CMAKE_CXX_COMPILER} is ${CMAKE_CXX_COMPILER_VERSION}")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS ON) # the packet path is written in GNU C and included by C++
set(CMAKE_CXX_SCAN_FOR_MODULES OFF) # No file imports a C++ module, and the scan would turn off unity builds.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/bin)
set(nw_include_folders ${CMAKE_SOURCE_DIR}/userspace ${CMAKE_SOURCE_DIR}/bpf ${CMAKE_SOURCE_DIR})

option(NW_FUZZ "build only the libFuzzer targets and what they need" OFF)
option(NW_COVERAGE "instrument for gcov" OFF)
set(NW_SANITIZE "" CACHE STRING "sanitizers for the whole build, for example address,undefined")

add_compile_options(-Wall -Wextra -Wno-missing-field-initializers)
add_compile_options(-Wno-cpp) # Debian's Abseil and doctest include <ciso646>, which warns that it is obsolete.
# A GCC that was built for an old glibc lacks these. Its timed waits would then use the wall clock, and hang after a step back.
add_compile_definitions(_GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT=1 _GLIBCXX_USE_PTHREAD_MUTEX_CLOCKLOCK=1)
if(CMAKE_SYSTEM_PROCESSOR STREQUAL aarch64)
	add_compile_options(-fsigned-char) # as on x86-64, where the parsers are tested and fuzzed
endif()
add_link_options(-Wl,-z,relro,-z,now)
add_link_options(-Wl,--as-needed) # gRPC lists fifty libraries, and the loader would search each of them before libc.
if(NW_SANITIZE)
	add_compile_options(-fsanitize=${NW_SANITIZE} -fno-sanitize-recover=undefined -fno-omit-frame-pointer)
	add_link_options(-fsanitize=${NW_SANITIZE})
	if(NW_SANITIZE MATCHES address)
		add_compile_definitions(__SANITIZE_ADDRESS__) # clang 19 does not define it.
	elseif(NW_SANITIZE MATCHES thread)
		# With the compiler's macro, protobuf's maps have another layout than in its library.
		add_compile_options(-U__SANITIZE_THREAD__ -DNW_TSAN)
	endif()
endif()
if(NW_COVERAGE)
	add_compile_options(--coverage)
	add_link_options(--coverage)
endif()
if(NW_FUZZ)
	add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize-recover=undefined)
	add_link_options(-fsanitize=address,undefined)
endif()

# The packages that several modules use. A module finds the others itself.
find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json)
find_package(Python3 3.15 REQUIRED COMPONENTS Interpreter)
# A wrapper in the PATH, such as that of pyenv, takes longer to start than many scripts take to run.
execute_process(COMMAND ${Python3_EXECUTABLE} -c "import sys; print(sys.executable)"
	OUTPUT_VARIABLE Python3_EXECUTABLE OUTPUT_STRIP_TRAILING_WHITESPACE COMMAND_ERROR_IS_FATAL ANY)
set(nw_python_without_packages ${Python3_EXECUTABLE}) # for the configuration, which must work without the next one
set(nw_python_with_packages ${CMAKE_SOURCE_DIR}/build/python/bin/python3) # scripts/install-deps creates it.
foreach(package CLI11 doctest OpenSSL PkgConfig Protobuf Threads)
	find_package(${package} REQUIRED)
endforeach()

include(cmake/optimisation.cmake)
include(cmake/precompiled.cmake)
include(cmake/headers.cmake)
include(cmake/unity.cmake)
include(cmake/modules.cmake)
include(cmake/live_tests.cmake)
include(cmake/cargo.cmake)
enable_testing()

file(GLOB_RECURSE modules CONFIGURE_DEPENDS userspace/CMakeLists.txt cli/CMakeLists.txt)
list(TRANSFORM modules REPLACE "/CMakeLists.txt$" "")
foreach(folder bpf proto ${modules} tests)
	add_subdirectory(${folder})
endforeach()
if(NOT NW_FUZZ)
	include(cmake/install.cmake)
endif()
