# Data types for policies and packets.
nw_module(model LINK nw_base)
