# Lists the precompiled headers. They are those of the libraries, so an edit of ours recompiles only its users.
set(library_headers <algorithm> <array> <atomic> <charconv> <chrono> <condition_variable> <cstdint> <cstring> <deque>
	<functional> <map> <memory> <mutex> <optional> <ranges> <set> <span> <string> <string_view> <thread> <utility> <variant>
	<vector> <filesystem> <fstream> <future> <random> <sstream> <unordered_map> <expected> <boost/json.hpp>
	<grpcpp/grpcpp.h> <google/protobuf/message.h>)
# Some libraries add these options to their users, so the precompiled headers need them too.
add_compile_options(-pthread)
add_compile_definitions(NOMINMAX BOOST_JSON_DYN_LINK BOOST_JSON_NO_LIB BOOST_CONTAINER_DYN_LINK BOOST_CONTAINER_NO_LIB)

nw_follow_system_headers(${library_headers} <doctest/doctest.h>)
nw_write_includes(${CMAKE_BINARY_DIR}/CMakeFiles/nw_headers.dir/headers.hxx ${library_headers}) # clang-tidy reads it.
nw_precompile(nw_headers HEADERS ${library_headers})
# Optimising the many CHECKs of a test costs more time than it saves.
nw_precompile(nw_test_headers HEADERS ${library_headers} <doctest/doctest.h> OPTIONS -O0)
if(NW_QUICK_BUILD)
	nw_precompile(nw_optimised_headers HEADERS ${library_headers} OPTIONS -O1)
endif()
