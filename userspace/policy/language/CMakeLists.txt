# The table of the keys of a policy document.
nw_room(policy_language LINK nw_base)
