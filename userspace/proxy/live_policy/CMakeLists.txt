# Selects the rules of a connection from the pinned maps.
nw_module(live_policy LINK nw_inspection nw_flows)
