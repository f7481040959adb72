# Rule hit counts, traffic history and the ranking of denials.
nw_room(usage LINK nw_policy)
