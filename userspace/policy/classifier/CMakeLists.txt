# Compiles ordered entries into a decision diagram or a forest of cut trees.
# Its tests go through policy/: it is what gives entries a meaning.
nw_module(classifier LINK nw_model nw_base nw_set_tables)
