# The namespaces, the private appliance and the policy of `neuwerkctl run`.
nw_module(cli_sandbox LINK nw_cli_session nw_netlink nw_host_syntax)
