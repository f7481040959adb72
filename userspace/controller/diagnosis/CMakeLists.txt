# Metrics, event streams and support archives.
nw_paths(metrics_test.cpp NW_METRICS_PAGE=docs/reference/metrics.md)
nw_module(diagnosis LINK nw_component nw_supervision nw_transport nw_api nw_observe nw_policy Boost::json)
nw_threads(diagnosis_test)
