# The process that keeps root's privileges, and serves the fixed requests of neuwerkd.
nw_module(helper LINK nw_accounts nw_components nw_dataplane nw_helper_client)
