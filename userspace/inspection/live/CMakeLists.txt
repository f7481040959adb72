# Reads the active policy and its grants from the pinned maps.
nw_room(live_policy LINK nw_inspection nw_flows)
