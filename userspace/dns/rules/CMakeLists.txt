# Evaluates hostnames against a policy, for the DNS proxy, policy tests and previews.
add_compile_options($<$<CONFIG:Release>:-O3>)
nw_room(name_rules LINK nw_policy nw_inspection)
