# The interface of neuwerkd's components, and the registry that starts and stops them.
find_package(prometheus-cpp REQUIRED)
nw_room(component LINK nw_base prometheus-cpp::core)
nw_threads(component_test)
