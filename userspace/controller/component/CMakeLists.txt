# The interface of a feature of neuwerkd, and the registry that starts and stops features.
find_package(prometheus-cpp REQUIRED)
nw_module(component LINK nw_base nw_event_feed prometheus-cpp::core)
nw_threads(component_test)
