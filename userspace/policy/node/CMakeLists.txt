# Compact document tree for policies, 16 bytes per value.
nw_module(node)
