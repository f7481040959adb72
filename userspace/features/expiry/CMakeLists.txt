# Lets rules and set entries expire while neuwerkd is stopped or has no records.
nw_component(expiry LINK nw_dns nw_dataplane)
