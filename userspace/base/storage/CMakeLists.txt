# Crash-safe files and SQLite databases.
pkg_check_modules(sqlite REQUIRED IMPORTED_TARGET sqlite3)
nw_module(storage LINK nw_base PkgConfig::sqlite)
