# Rule hit counts, traffic history and the most frequent denials.
nw_module(usage LINK nw_policy)
