# The host's interfaces, addresses, routes and kernel settings.
nw_module(host LINK nw_accounts nw_config nw_helper_client nw_nic nw_routing TEST_LINK nw_control)
