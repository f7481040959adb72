# Parses the command line of neuwerkctl, and suggests corrections.
# The table of commands that it reads is defined in cli/commands.cpp.
nw_module(cli_parser LINK nw_client nw_cli)
target_compile_definitions(nw_cli_parser PRIVATE NW_VERSION="${PROJECT_VERSION}")
