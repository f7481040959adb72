# Enforces the lists of feeds and Kubernetes scopes, and binds them to the policy.
nw_component(named_sets LINK nw_address_sets nw_set_lists nw_control nw_storage)
