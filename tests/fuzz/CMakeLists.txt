# Fuzz targets: NAME_fuzz.cpp becomes the program NAME_fuzz in the preset `fuzz` (clang, libFuzzer, ASan, UBSan).
#
# `scripts/test fuzz` builds the target `fuzzers` and runs every program for NW_FUZZ_SECONDS, starting from
# tests/fuzz/corpus/NAME/ where that exists.
if(NOT NW_FUZZ)
	return()
endif()

add_custom_target(fuzzers)

# nw_fuzz(NAME [SOURCES file…] [LINK lib…])
function(nw_fuzz name)
	cmake_parse_arguments(fuzz "" "" "SOURCES;LINK" ${ARGN})
	if(NOT EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${name}_fuzz.cpp)
		message(FATAL_ERROR "nw_fuzz: ${name}_fuzz.cpp is not in tests/fuzz")
	endif()
	add_executable(${name}_fuzz EXCLUDE_FROM_ALL ${name}_fuzz.cpp ${fuzz_SOURCES})
	target_include_directories(${name}_fuzz PRIVATE ${CMAKE_SOURCE_DIR}/userspace ${CMAKE_SOURCE_DIR}/bpf)
	target_link_libraries(${name}_fuzz PRIVATE ${fuzz_LINK} -fsanitize=fuzzer)
	set_target_properties(${name}_fuzz PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz)
	add_dependencies(fuzzers ${name}_fuzz)
endfunction()

nw_fuzz(path)
nw_fuzz(geneve)
nw_fuzz(policy LINK nw_policy)
nw_fuzz(dns LINK nw_names)
nw_fuzz(feed LINK nw_feed_formats)
nw_fuzz(helper LINK nw_helper_client)
nw_fuzz(hello LINK nw_tls)
nw_fuzz(framing LINK nw_proxy_protocols)
nw_fuzz(requests LINK nw_requests)
nw_fuzz(url_path LINK nw_inspection)
nw_fuzz(handshake LINK nw_tls)
nw_fuzz(fabric SOURCES ../fabric/world.cpp LINK nw_fabric OpenSSL::Crypto)
# The files that read the configuration, not the whole daemon: gRPC and Beast would be built for nothing.
file(GLOB config_sources CONFIGURE_DEPENDS ${CMAKE_SOURCE_DIR}/userspace/controller/config/*.cpp)
list(FILTER config_sources EXCLUDE REGEX "_test\\.cpp$")
set(config_parts features/blocklist/blocklist_config cluster/enrolment/join_seeds features/dns/dns_config)
list(TRANSFORM config_parts REPLACE "(.+)" "${CMAKE_SOURCE_DIR}/userspace/\\1.cpp")
nw_fuzz(config SOURCES ${config_sources} ${config_parts} LINK nw_policy nw_crypto nw_fabric nw_lookup nw_yaml)
# The HTTP parser and router, without TLS and the Store.
set(http_parts base/json_body/json_body api/http/http api/http/request_reader api/http/response_writer api/http/router
	api/http/manual_files api/http/placement api/http/ui_page api/http/uri store/identity/credentials)
list(TRANSFORM http_parts REPLACE "(.+)" "${CMAKE_SOURCE_DIR}/userspace/\\1.cpp")
nw_fuzz(http SOURCES ${http_parts} LINK nw_base nw_console boost_json)
# Tokens and keys without the Store that keeps them.
set(jwt_parts store/identity/token store/identity/keyset store/identity/credentials)
list(TRANSFORM jwt_parts REPLACE "(.+)" "${CMAKE_SOURCE_DIR}/userspace/\\1.cpp")
nw_fuzz(jwt SOURCES ${jwt_parts} LINK nw_crypto)
# The messages of an unknown peer to the join listener, without gRPC and the Store.
set(join_parts pki/bootstrap_tokens pki/framing pki/roles enrolment/join_protocol)
list(TRANSFORM join_parts REPLACE "(.+)" "${CMAKE_SOURCE_DIR}/userspace/cluster/\\1.cpp")
nw_fuzz(join SOURCES ${join_parts} LINK nw_crypto)
# The members' frames without gRPC: only the messages are generated.
set(raft_proto ${CMAKE_SOURCE_DIR}/proto/neuwerk/v1/raft.proto)
set(raft_code ${CMAKE_CURRENT_BINARY_DIR}/neuwerk/v1/raft.pb.cc)
add_custom_command(OUTPUT ${raft_code}
	COMMAND protobuf::protoc -I${CMAKE_SOURCE_DIR}/proto --cpp_out=${CMAKE_CURRENT_BINARY_DIR} ${raft_proto}
	DEPENDS ${raft_proto})
set(frame_parts cluster/raft/transport/codec cluster/raft/transport/chunks store/consensus/message)
list(TRANSFORM frame_parts REPLACE "(.+)" "${CMAKE_SOURCE_DIR}/userspace/\\1.cpp")
nw_fuzz(frame SOURCES ${frame_parts} ${raft_code} LINK nw_base protobuf::libprotobuf)
target_include_directories(frame_fuzz SYSTEM PRIVATE ${CMAKE_CURRENT_BINARY_DIR})
