# The command `neuwerkctl capture`.
nw_module(cli_capture LINK nw_cli_session)
