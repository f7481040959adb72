# The host that neuwerkd runs on: its links, addresses, routes and settings.
nw_room(host LINK nw_config nw_nic nw_netlink TEST_LINK nw_control)
