# Replaces the named sets of a policy with networks, hostnames and references to address sets.
# Its tests go through policy/.
nw_module(policy_sets LINK nw_model nw_set_tables)
