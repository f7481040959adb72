# Counts the flows and ports of each source and group, and reports who is throttled.
nw_module(admission LINK nw_base)
