# Rust libraries behind a C ABI, built by cargo without a network.
#
# The crates lie in build/crates, where scripts/install-deps puts them. The Rust part is the same in every preset
# (optimised, not instrumented): cargo works once, in build/NAME, and each build folder gets a copy.
find_program(NW_CARGO cargo HINTS $ENV{HOME}/.cargo/bin)
if(NOT NW_CARGO)
	message(FATAL_ERROR "cargo is missing: run scripts/install-deps")
endif()

# nw_cargo(NAME [file…]): the crate nw_NAME of this folder as the imported library nw_NAME; more files that it is made of.
function(nw_cargo name)
	set(crates ${CMAKE_SOURCE_DIR}/build/crates)
	set(shared ${CMAKE_SOURCE_DIR}/build/${name}) # cargo locks it while it works
	set(library ${CMAKE_CURRENT_BINARY_DIR}/libnw_${name}.a)
	set(cargo_config ${CMAKE_CURRENT_BINARY_DIR}/cargo.toml)
	file(CONFIGURE OUTPUT ${cargo_config} @ONLY CONTENT [[
[source.crates-io]
replace-with = "fetched"
[source.fetched]
directory = "@crates@"
]])

	file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/src/*.rs)
	add_custom_command(
		OUTPUT ${library}
		COMMAND ${CMAKE_SOURCE_DIR}/scripts/lib/fetch_crates.py --verify
		# A home of its own and a clean environment: nothing of the caller's settings changes what is built, or where.
		COMMAND
			${CMAKE_COMMAND} -E env --unset=RUSTFLAGS --unset=CARGO_BUILD_TARGET
			CARGO_HOME=${shared}/home ${NW_CARGO} --config ${cargo_config} build --release --locked --offline --quiet
			-j1 --target-dir ${shared}
		COMMAND ${CMAKE_COMMAND} -E copy ${shared}/release/libnw_${name}.a ${library}
		DEPENDS ${sources} Cargo.toml Cargo.lock ${ARGN} ${cargo_config}
		WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}
		COMMENT "Building ${name} with cargo"
		VERBATIM)
	add_custom_target(nw_${name}_build DEPENDS ${library})

	add_library(nw_${name} STATIC IMPORTED GLOBAL)
	set_target_properties(nw_${name} PROPERTIES
		IMPORTED_LOCATION ${library}
		INTERFACE_LINK_LIBRARIES "${CMAKE_DL_LIBS};pthread;m")
	add_dependencies(nw_${name} nw_${name}_build)
endfunction()
