# Supervises and configures the proxy, and reports its events.
nw_component(service_plane LINK nw_steering nw_status nw_interception_ca nw_blocklist)
