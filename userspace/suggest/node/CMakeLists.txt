# The component that serves suggestions, proposals, the rule table and editor diagnostics.
nw_component(suggest_node LINK nw_suggest nw_status)
