# Owns the node's store and identities, standalone or as a cluster member.
nw_component(cluster_node LINK nw_control nw_recovery nw_diagnosis nw_migration)
