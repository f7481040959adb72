# The appliance without kernel or DPDK: for the packet tables, properties and machines that refuse BPF.
nw_room(sim LINK nw_flows nw_inspector nw_policy)
