# Lists the precompiled headers. Every build has those of the libraries; a quick build adds ours, for groups of layers.
set(library_headers <algorithm> <array> <atomic> <charconv> <chrono> <condition_variable> <cstdint> <cstring> <deque>
	<functional> <map> <memory> <mutex> <optional> <ranges> <set> <span> <string> <string_view> <thread> <utility> <variant>
	<vector> <filesystem> <fstream> <future> <random> <sstream> <unordered_map> <tl/expected.hpp> <boost/json.hpp>
	<grpcpp/grpcpp.h> <google/protobuf/message.h>)
# Some libraries add these options to their users, so the precompiled headers need them too.
add_compile_options(-pthread)
add_compile_definitions(NOMINMAX BOOST_JSON_DYN_LINK BOOST_JSON_NO_LIB BOOST_CONTAINER_DYN_LINK BOOST_CONTAINER_NO_LIB)

# Each group has an expression for the folders of its modules, and the headers that most of them include. The first match counts.
set(nw_header_groups packets cluster features controller cli)
set(nw_packets_folders "^userspace/(policy|dataplane|proxy|controller/sets/addresses|features/dns/proxy)")
set(packets_headers <base/address.h> <base/fd.h> <base/text.h> <policy/policy.h>)
set(nw_cluster_folders "^userspace/(store|cluster)")
set(cluster_headers <base/text.h> <base/crypto/pki.h> <store/state/state.h>)
set(nw_controller_folders "^userspace/(api|controller)")
set(controller_headers ${packets_headers} ${cluster_headers} <api/handling/handling.h> <controller/config/config.h>)
set(nw_features_folders "^userspace/(controller/modes|features|daemon)")
set(features_headers ${controller_headers} <controller/component/context.h> <controller/modes/raft/cluster_node.h>
	<controller/modes/fabric/fabric_node.h>)
set(nw_cli_folders "^cli")
set(cli_headers <base/address.h> <base/text.h> <cli/session/session.h>)

nw_follow_system_headers(${library_headers} <doctest/doctest.h> ${features_headers} ${cli_headers})
nw_write_includes(${CMAKE_BINARY_DIR}/CMakeFiles/nw_headers.dir/headers.hxx ${library_headers}) # clang-tidy reads it.
nw_precompile(nw_headers HEADERS ${library_headers})
# Optimising the many CHECKs of a test costs more time than it saves.
nw_precompile(nw_test_headers HEADERS ${library_headers} <doctest/doctest.h> OPTIONS -O0)
if(NW_QUICK_BUILD)
	nw_precompile(nw_optimised_headers HEADERS ${library_headers} OPTIONS -O1)
	set(packets_options -O1)
	foreach(group ${nw_header_groups})
		nw_precompile(nw_${group}_headers HEADERS ${library_headers} ${${group}_headers} OPTIONS ${${group}_options})
		nw_precompile(nw_${group}_test_headers HEADERS ${library_headers} ${${group}_headers} <doctest/doctest.h>)
	endforeach()
	foreach(kind headers test_headers)
		target_include_directories(nw_cli_${kind} PRIVATE ${CMAKE_SOURCE_DIR}/cli)
		target_include_directories(nw_features_${kind} SYSTEM PRIVATE ${CMAKE_BINARY_DIR}/proto/generated)
		add_dependencies(nw_features_${kind} nw_proto_sources)
	endforeach()
endif()

# nw_precompiled_for_folder(TARGET headers|test_headers): gives the target the precompiled headers of its group.
function(nw_precompiled_for_folder target kind)
	file(RELATIVE_PATH folder ${CMAKE_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR})
	foreach(group ${nw_header_groups})
		if(NW_QUICK_BUILD AND folder MATCHES "${nw_${group}_folders}")
			nw_precompiled(${target} nw_${group}_${kind})
			return()
		endif()
	endforeach()
	nw_precompiled(${target} nw_${kind})
endfunction()
