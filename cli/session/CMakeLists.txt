# One run of neuwerkctl, with its connection and its output.
nw_module(cli_session LINK nw_cli_parser)
