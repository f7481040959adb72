# What is compiled once for every room: the headers of libraries that many files include, and doctest with its main.
find_package(doctest REQUIRED)

set(headers <algorithm> <array> <atomic> <charconv> <chrono> <condition_variable> <cstdint> <cstring> <deque>
	<functional> <map> <memory> <mutex> <optional> <ranges> <set> <span> <string> <string_view> <thread> <utility> <variant>
	<vector> <filesystem> <fstream> <future> <random> <sstream> <unordered_map> <tl/expected.hpp> <boost/json.hpp>
	<grpcpp/grpcpp.h> <google/protobuf/message.h>) # none of ours: a checkout's path would keep ccache from the next one
# Some rooms' libraries ask for these: then they have to be in the headers too.
add_compile_options(-pthread)
add_compile_definitions(NOMINMAX BOOST_JSON_DYN_LINK BOOST_JSON_NO_LIB BOOST_CONTAINER_DYN_LINK BOOST_CONTAINER_NO_LIB)

file(CONFIGURE OUTPUT ${CMAKE_BINARY_DIR}/headers.cpp CONTENT "// Has headers only.\n")
add_library(nw_headers STATIC ${CMAKE_BINARY_DIR}/headers.cpp)
add_library(nw_doctest STATIC ${CMAKE_BINARY_DIR}/headers.cpp ${CMAKE_SOURCE_DIR}/tests/doctest_main.cpp)
target_link_libraries(nw_doctest PUBLIC doctest::doctest)
target_compile_options(nw_doctest PUBLIC -O0) # Optimising the many CHECKs of a test costs more time than it saves.
nw_precompile(nw_headers ${headers})
if(NW_QUICK_BUILD)
	add_library(nw_optimised_headers STATIC ${CMAKE_BINARY_DIR}/headers.cpp)
	target_compile_options(nw_optimised_headers PRIVATE -O1)
	nw_precompile(nw_optimised_headers ${headers})
endif()
nw_precompile(nw_doctest ${headers} <doctest/doctest.h>)
set_source_files_properties(${CMAKE_SOURCE_DIR}/tests/doctest_main.cpp PROPERTIES SKIP_PRECOMPILE_HEADERS ON)
