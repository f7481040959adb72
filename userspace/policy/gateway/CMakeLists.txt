# Compiles inbound rules and the source ranges of NAT pools.
# Its tests go through policy/.
nw_module(policy_gateway LINK nw_classifier nw_model nw_base)
