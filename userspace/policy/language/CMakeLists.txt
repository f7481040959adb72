# The table of the keys of a policy document.
nw_module(policy_language LINK nw_base)
