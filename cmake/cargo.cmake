# The Rust cores behind their C ABIs as the imported library nw_rust, built by cargo without a network.
#
# The crates are in build/crates, where scripts/install-deps puts them. The Rust part is the same in every preset
# (optimised, not instrumented): cargo works once, in build/rust, and each build folder gets a copy.
find_program(NW_CARGO cargo REQUIRED)

function(nw_cargo)
	set(crates ${CMAKE_SOURCE_DIR}/build/crates)
	set(shared ${CMAKE_SOURCE_DIR}/build/rust) # cargo locks it while it works
	set(library ${CMAKE_BINARY_DIR}/libnw_rust.a)
	set(cargo_config ${CMAKE_BINARY_DIR}/cargo.toml)
	file(CONFIGURE OUTPUT ${cargo_config} @ONLY CONTENT [[
[source.crates-io]
replace-with = "fetched"
[source.fetched]
directory = "@crates@"
]])

	cmake_path(GET NW_CARGO PARENT_PATH toolchain)
	if(NW_RUST_TARGET)
		set(target_option --target ${NW_RUST_TARGET} --ignore-rust-version) # The cross compiler is Debian's.
	endif()

	set(patterns)
	foreach(crate cmake/rust userspace/store/consensus/raft_core userspace/store/consensus/raft_core/rand-shim userspace/cluster/fabric/swim_core)
		list(APPEND patterns ${crate}/Cargo.* ${crate}/src/*.rs)
	endforeach()
	file(GLOB sources CONFIGURE_DEPENDS ${patterns})
	add_custom_command(
		OUTPUT ${library}
		COMMAND ${CMAKE_SOURCE_DIR}/scripts/lib/fetch_crates.py --verify
		# A home of its own and a clean environment: nothing of the caller's settings changes what is built, or where.
		COMMAND
			${CMAKE_COMMAND} -E env --unset=RUSTFLAGS --unset=CARGO_BUILD_TARGET RUSTC=${toolchain}/rustc
			CARGO_HOME=${shared}/home ${NW_CARGO} --config ${cargo_config} build --release --locked --offline --quiet
			-j1 --target-dir ${shared} ${target_option}
		COMMAND ${CMAKE_COMMAND} -E copy ${shared}/${NW_RUST_TARGET}/release/libnw_rust.a ${library}
		DEPENDS ${sources} ${cargo_config}
		WORKING_DIRECTORY ${CMAKE_SOURCE_DIR}/cmake/rust
		COMMENT "Building the Rust cores with cargo"
		VERBATIM)
	add_custom_target(nw_rust_build DEPENDS ${library})

	add_library(nw_rust STATIC IMPORTED GLOBAL)
	set_target_properties(nw_rust PROPERTIES
		IMPORTED_LOCATION ${library}
		INTERFACE_LINK_LIBRARIES "${CMAKE_DL_LIBS};pthread;m")
	add_dependencies(nw_rust nw_rust_build)
endfunction()
nw_cargo()
