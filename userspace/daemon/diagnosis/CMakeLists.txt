# What operators see of a running node: metrics, events, archives for support.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_paths(metrics_test.cpp NW_METRICS_PAGE=docs/reference/metrics.md)
nw_room(diagnosis LINK nw_component nw_supervision nw_transport nw_api nw_observe nw_policy Boost::json)
nw_threads(diagnosis_test)
