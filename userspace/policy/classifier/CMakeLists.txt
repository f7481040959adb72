# Ordered entries become the tables of the maps. Its tests go through policy/: it is what gives entries a meaning.
nw_room(classifier LINK nw_model nw_base nw_set_tables)
