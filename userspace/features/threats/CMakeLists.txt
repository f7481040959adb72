# Turns queries and flows that match a threat feed into findings, and stores silences.
nw_component(threats LINK nw_dns nw_feeds nw_status nw_regex)
nw_threads(threats_test)
