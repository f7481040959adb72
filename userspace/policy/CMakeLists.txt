# Policy: documents in, judgements out. Each library below is seen by one source file only.
add_compile_options($<$<CONFIG:Release>:-O3>)
find_package(Boost 1.81 REQUIRED COMPONENTS json)
find_package(yaml-cpp REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(re2 REQUIRED IMPORTED_TARGET re2)
nw_paths(manual_test.cpp NW_POLICY_PAGE=docs/reference/policy.md)
nw_room(policy LINK nw_model nw_base Boost::json yaml-cpp PkgConfig::re2 OpenSSL::Crypto)
