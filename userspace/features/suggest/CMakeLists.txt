# Turns findings into rules, and writes them into a policy document.
nw_module(suggest LINK nw_policy nw_name_rules nw_yaml nw_observe)
