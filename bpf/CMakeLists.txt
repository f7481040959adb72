# The packet pipeline: one BPF object for each mode, and the same headers for the host.
find_program(CLANG_BPF NAMES ${nw_bpf_clang} REQUIRED)

# nw_bpf_object(NAME SOURCE [FLAG…]): NAME.bpf.o, from C23 with warnings as errors, BTF included.
function(nw_bpf_object name source)
	if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64" OR name MATCHES arm64)
		set(bpf_target_arch arm64)
	else()
		set(bpf_target_arch x86)
	endif()
	set(object ${CMAKE_BINARY_DIR}/bpf/${name}.bpf.o)
	add_custom_command(
		OUTPUT ${object}
		COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/bpf
		COMMAND ${CLANG_BPF} -target bpf -mcpu=v3 -std=gnu2x -O2 -g -Wall -Wextra -Werror -Wno-unused-parameter -Wno-missing-field-initializers -D__TARGET_ARCH_${bpf_target_arch}
			-I${CMAKE_SOURCE_DIR}/bpf -I/usr/include/${CMAKE_LIBRARY_ARCHITECTURE}
			${ARGN} -MD -MF ${object}.d -c ${CMAKE_CURRENT_SOURCE_DIR}/${source} -o ${object}
		DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/${source}
		DEPFILE ${object}.d
		COMMENT "BPF ${name}")
	add_custom_target(${name}_bpf ALL DEPENDS ${object})
endfunction()

nw_bpf_object(neuwerk neuwerk.bpf.c)
nw_bpf_object(generic generic.bpf.c)
nw_bpf_object(xdp_capture neuwerk.bpf.c -DNW_CAPTURES)
nw_bpf_object(tc_capture generic.bpf.c -DNW_CAPTURES)
nw_bpf_object(steer steer.bpf.c)
nw_bpf_object(hold_syn hold_syn.bpf.c)
nw_bpf_object(host_requests host_requests.bpf.c)
nw_bpf_object(geneve geneve.bpf.c)
# Only the tests use these two. The barriers of arm64 need more stack space.
nw_bpf_object(xdp_arm64 neuwerk.bpf.c)
nw_bpf_object(tc_arm64 generic.bpf.c)

file(GLOB path_tests CONFIGURE_DEPENDS path/*_test.cpp)
if(path_tests AND NOT NW_FUZZ)
	nw_test(path_test SOURCES ${path_tests})
endif()

# The object's bytes and its typed read-only data, for the one adapter that loads it.
find_program(NW_BPFTOOL bpftool REQUIRED) # It is in /usr/sbin, which only root has in PATH.
foreach(name neuwerk generic xdp_capture tc_capture steer hold_syn host_requests geneve)
	set(base ${CMAKE_BINARY_DIR}/bpf/${name})
	add_custom_command(
		OUTPUT ${base}.skel.h
		COMMAND ${NW_BPFTOOL} gen skeleton ${base}.bpf.o > ${base}.skel.h 2> ${base}.skel.log
		DEPENDS ${base}.bpf.o ${name}_bpf)
	list(APPEND skeletons ${base}.skel.h)
endforeach()
add_custom_target(neuwerk_skeleton DEPENDS ${skeletons})
