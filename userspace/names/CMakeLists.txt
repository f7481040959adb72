# The DNS proxy and its grants, without sockets and threads; sockets/ gives it those. Only answer.cpp sees ldns.
add_compile_options($<$<CONFIG:Release>:-O3>)
find_package(PkgConfig REQUIRED)
pkg_check_modules(ldns REQUIRED IMPORTED_TARGET ldns)
nw_room(names LINK nw_base nw_policy PkgConfig::ldns)
nw_threads(names_test)
add_subdirectory(sockets)
