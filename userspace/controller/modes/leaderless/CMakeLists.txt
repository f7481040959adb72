# Runs the node in a leaderless cluster.
nw_component(leaderless_node LINK nw_leaderless_store nw_cluster_node nw_fabric_node nw_named_sets nw_policy_merge)
