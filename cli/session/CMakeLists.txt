# One run of neuwerkctl: its connection and its output.
nw_room(cli_session LINK nw_cli_parser)
