# Replaces the sets of a policy by what the compiler understands. Its tests go through policy/.
nw_room(policy_sets LINK nw_model nw_set_tables)
