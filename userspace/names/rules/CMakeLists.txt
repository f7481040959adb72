# Evaluates hostnames against a policy, for the DNS proxy, policy tests and previews.
nw_room(name_rules LINK nw_policy)
