# The component that loads an edited policy.file at the start.
nw_component(policy_file LINK nw_cluster_node)
