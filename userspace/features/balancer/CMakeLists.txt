# Lets a load balancer or a router use this node: the probe port, the balancer's addresses and draining.
nw_component(balancer LINK nw_service_plane nw_distribution_node)
