# config.yaml, as neuwerkd reads and explains it.
nw_paths(config_test.cpp NW_PACKAGED_CONFIG=userspace/packaging/config.yaml)
nw_room(config LINK nw_policy nw_enrolment nw_fabric nw_yaml TEST_LINK nw_blocklist nw_dns nw_cluster)
