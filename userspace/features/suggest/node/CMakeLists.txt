# Serves suggestions, proposals, merges, the rule table and diagnostics for editors.
nw_component(suggest_node LINK nw_policy_merge nw_suggest nw_status)
