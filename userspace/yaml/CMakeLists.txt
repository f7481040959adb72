# YAML for policies, config.yaml and the contexts of neuwerkctl. Only parser.cpp includes libyaml.
add_compile_options($<$<CONFIG:Release>:-O3>)
find_package(PkgConfig REQUIRED)
pkg_check_modules(libyaml REQUIRED IMPORTED_TARGET yaml-0.1)
nw_room(yaml LINK nw_base PkgConfig::libyaml)
