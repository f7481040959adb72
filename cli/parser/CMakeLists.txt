# Parses the command line of neuwerkctl, and suggests corrections.
# The table of commands that it reads is defined in cli/commands.cpp.
nw_module(cli_parser LINK nw_version nw_client nw_cli)
