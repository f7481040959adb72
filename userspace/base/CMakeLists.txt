# What every room uses: errors, text, addresses, time, files, checksums and the log.
find_package(spdlog REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(libisal REQUIRED IMPORTED_TARGET libisal)
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
nw_room(base LINK spdlog::spdlog PkgConfig::libisal PkgConfig::zstd)
