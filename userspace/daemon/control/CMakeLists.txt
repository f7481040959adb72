# The policy: read, compiled, committed, published.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_component(control LINK nw_component nw_supervision nw_handling nw_name_rules Boost::json)
nw_threads(control_test)
