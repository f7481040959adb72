# Parses and validates config.yaml.
nw_module(config LINK nw_policy nw_enrolment nw_fabric nw_yaml TEST_LINK nw_cluster)
