# Implements the gossip protocol for membership, maps and events, without sockets or threads.
pkg_check_modules(xxhash REQUIRED IMPORTED_TARGET libxxhash)

# Apart from nw_proto: these messages need no gRPC, and the fuzzer builds without it.
set(contract ${CMAKE_SOURCE_DIR}/proto/neuwerk/v1/fabric.proto)
set(generated ${CMAKE_CURRENT_BINARY_DIR}/neuwerk/v1/fabric.pb)
add_custom_command(OUTPUT ${generated}.cc ${generated}.h
	COMMAND protobuf::protoc -I${CMAKE_SOURCE_DIR}/proto --cpp_out=${CMAKE_CURRENT_BINARY_DIR} ${contract}
	DEPENDS ${contract})
add_library(nw_fabric_proto STATIC ${generated}.cc)
target_include_directories(nw_fabric_proto SYSTEM PUBLIC ${CMAKE_CURRENT_BINARY_DIR})
target_link_libraries(nw_fabric_proto PUBLIC protobuf::libprotobuf)
nw_precompiled(nw_fabric_proto nw_headers)

nw_module(fabric LINK nw_base nw_crypto nw_fabric_proto nw_rust PkgConfig::xxhash)
