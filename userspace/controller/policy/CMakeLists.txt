# The policy controller, which reads, compiles, commits and publishes policies.
nw_component(control LINK nw_component nw_supervision nw_handling nw_name_rules Boost::json)
nw_threads(control_test)
