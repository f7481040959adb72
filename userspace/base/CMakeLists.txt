# Utilities for errors, text, addresses, time, files and logging.
find_package(spdlog REQUIRED)
pkg_check_modules(libisal REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
nw_module(base LINK spdlog::spdlog PkgConfig::libisal PkgConfig::zstd TEST_LINK Boost::json)
