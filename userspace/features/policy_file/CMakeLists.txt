# Loads an edited policy.file at the start, or reports why not.
nw_component(policy_file LINK nw_cluster_node)
