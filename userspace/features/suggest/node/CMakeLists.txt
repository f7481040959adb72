# Serves suggestions, proposals, the rule table and diagnostics for editors.
nw_component(suggest_node LINK nw_suggest nw_status)
