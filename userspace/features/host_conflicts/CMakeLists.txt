# Warns of container bridges that lose their network, and of a host firewall that blocks the proxies.
nw_component(host_conflicts LINK nw_service_plane)
