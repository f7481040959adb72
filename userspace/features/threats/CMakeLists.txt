# Turns queries and flows that match a threat feed into findings.
nw_component(threats LINK nw_feeds nw_status nw_regex)
