# Simulates the dataplane in user space.
nw_module(sim LINK nw_flows nw_inspector nw_policy)
