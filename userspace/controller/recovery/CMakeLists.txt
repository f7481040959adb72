# Backup, restore, take-over, and joining a cluster with existing records.
nw_module(recovery LINK nw_cluster nw_config nw_api nw_helper_client Boost::json TEST_LINK nw_control)
nw_threads(recovery_test)
