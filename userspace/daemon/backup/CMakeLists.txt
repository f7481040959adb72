# Online backups, and the import of a restored backup's blocks.
nw_component(backup LINK nw_blocklist nw_cluster_node nw_recovery)
