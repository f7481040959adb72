# Serves backups, and imports the blocks of a restored one.
nw_component(backup LINK nw_blocklist nw_cluster_node nw_recovery)
