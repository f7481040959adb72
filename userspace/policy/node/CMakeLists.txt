# The values of a policy document.
nw_room(node)
