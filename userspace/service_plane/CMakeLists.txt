# The component that runs neuwerk-proxy, and that program.
add_subdirectory(steering)
add_subdirectory(process)
nw_component(service_plane LINK nw_steering nw_status nw_interception_ca nw_blocklist)
