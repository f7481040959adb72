# Runs policy distribution on a control plane or a data plane.
nw_component(distribution_node LINK nw_stream nw_cluster_node nw_named_sets)
