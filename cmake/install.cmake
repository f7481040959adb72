# What `cmake --install` puts where: programs, units, manual pages, completions, documentation, a sample configuration.
include(GNUInstallDirs)
find_program(GO_MD2MAN go-md2man REQUIRED)

install(CODE "
	foreach(file bin/neuwerkd bin/neuwerk-dataplane bin/neuwerk-proxy man/neuwerkctl.1 completions/neuwerkctl.bash)
		if(NOT EXISTS \"${CMAKE_BINARY_DIR}/\${file}\")
			message(FATAL_ERROR [[not everything is built yet: cmake --build ${CMAKE_BINARY_DIR} --target product]])
		endif()
	endforeach()")
install(TARGETS neuwerkd neuwerk-dataplane neuwerk-proxy RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
install(TARGETS neuwerkctl RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

# nw_install_text(DIRECTORY FILE…): these files contain paths under /usr. The real paths are inserted
# during the installation, because `cmake --install --prefix` can override the configured prefix.
function(nw_install_text destination)
	install(CODE "
		set(NW_FILES [[${ARGN}]])
		set(NW_DESTINATION [[${destination}]])
		set(NW_STAGE [[${CMAKE_BINARY_DIR}/installed]])
		set(NW_PLACES [[sbin=${CMAKE_INSTALL_SBINDIR};bin=${CMAKE_INSTALL_BINDIR};share=share;share/doc/neuwerk=${CMAKE_INSTALL_DOCDIR}]])
		include([[${CMAKE_SOURCE_DIR}/cmake/install_text.cmake]])")
endfunction()

set(packaging ${CMAKE_SOURCE_DIR}/userspace/packaging)
file(GLOB units RELATIVE ${packaging} CONFIGURE_DEPENDS
	${packaging}/*.service ${packaging}/*.target ${packaging}/*.target.d/*.conf ${packaging}/*.service.d/*.conf)
foreach(unit ${units})
	get_filename_component(drop_in ${unit} DIRECTORY)
	nw_install_text(lib/systemd/system/${drop_in} ${packaging}/${unit})
endforeach()

# README and every page that it leads to, beside each other as in the source tree.
install(FILES README.md CONTRIBUTING.md CHANGELOG.md LAYERS LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES bpf/LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR}/bpf)
install(DIRECTORY docs monitoring DESTINATION ${CMAKE_INSTALL_DOCDIR})
install(FILES ${packaging}/config.yaml ${packaging}/kubernetes-rbac.yaml DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(DIRECTORY ${packaging}/container/compose DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)
install(DIRECTORY ${packaging}/ecmp DESTINATION share/neuwerk USE_SOURCE_PERMISSIONS)

# The static site. neuwerkd finds it relative to its own file, also in the build directory. It is no part of `product`,
# so that the demo does not wait for it.
set(site share/neuwerk/manual)
file(GLOB_RECURSE site_sources CONFIGURE_DEPENDS docs/* console/src/manual/* monitoring/*)
add_custom_command(
	OUTPUT ${CMAKE_BINARY_DIR}/${site}/search/sections.js
	COMMAND ${nw_python_with_packages} -B ${CMAKE_SOURCE_DIR}/scripts/lib/build_manual.py ${site}
	DEPENDS ${site_sources} CHANGELOG.md CONTRIBUTING.md console/src/styles/base.css scripts/lib/build_manual.py
	COMMENT "Building the manual")
add_custom_target(manual ALL DEPENDS ${CMAKE_BINARY_DIR}/${site}/search/sections.js)
add_dependencies(live_programs manual)
install(DIRECTORY ${CMAKE_BINARY_DIR}/${site} DESTINATION share/neuwerk OPTIONAL)

# nw_man_page(NAME SECTION PAGE): from a page of docs/reference.
set(man_pages)
function(nw_man_page name section page)
	set(out ${CMAKE_BINARY_DIR}/man/${name}.${section})
	set(script ${CMAKE_SOURCE_DIR}/scripts/lib/man_page.py)
	add_custom_command(
		OUTPUT ${out}
		COMMAND ${Python3_EXECUTABLE} -B ${script} ${CMAKE_SOURCE_DIR}/docs/reference/${page} ${name} ${section} ${out}
		DEPENDS ${CMAKE_SOURCE_DIR}/docs/reference/${page} ${script}
		COMMENT "man ${name}")
	nw_install_text(${CMAKE_INSTALL_MANDIR}/man${section} ${out})
	set(man_pages ${man_pages} ${out} PARENT_SCOPE)
endfunction()

nw_man_page(neuwerkctl 1 cli.md)
file(GLOB nouns CONFIGURE_DEPENDS RELATIVE ${CMAKE_SOURCE_DIR}/docs/reference ${CMAKE_SOURCE_DIR}/docs/reference/cli/*.md)
foreach(page ${nouns})
	get_filename_component(noun ${page} NAME_WE)
	nw_man_page(neuwerkctl-${noun} 1 ${page})
endforeach()
nw_man_page(neuwerkd 8 config.md)
nw_man_page(neuwerk-config 5 config.md)
if(EXISTS ${CMAKE_SOURCE_DIR}/docs/reference/policy.md)
	nw_man_page(neuwerk-policy 5 policy.md)
endif()
add_custom_target(man ALL DEPENDS ${man_pages})

# Completions, from the program itself.
set(completions)
foreach(shell bash zsh fish)
	set(out ${CMAKE_BINARY_DIR}/completions/neuwerkctl.${shell})
	add_custom_command(
		OUTPUT ${out}
		COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/completions
		COMMAND neuwerkctl completion ${shell} > ${out}
		DEPENDS neuwerkctl
		COMMENT "completion ${shell}")
	list(APPEND completions ${out})
endforeach()
add_custom_target(completions ALL DEPENDS ${completions})
install(FILES ${CMAKE_BINARY_DIR}/completions/neuwerkctl.bash
	DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions RENAME neuwerkctl)
install(FILES ${CMAKE_BINARY_DIR}/completions/neuwerkctl.zsh
	DESTINATION ${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions RENAME _neuwerkctl)
install(FILES ${CMAKE_BINARY_DIR}/completions/neuwerkctl.fish
	DESTINATION ${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d)

# All that is installed, apart from the static site.
add_custom_target(product DEPENDS neuwerkd neuwerk-dataplane neuwerk-proxy neuwerkctl neuwerk_bpf man completions)
