# Keeps Neuwerk's routing rules first, and reports routing rules, bridges and firewalls that conflict with it.
nw_component(host_conflicts LINK nw_service_plane)
