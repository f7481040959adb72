# YAML event parser, tree parser for small files, quoting, and edits that keep comments.
# Only parser.cpp includes libyaml.
pkg_check_modules(libyaml REQUIRED IMPORTED_TARGET yaml-0.1)
nw_module(yaml LINK nw_base PkgConfig::libyaml)
