# Explains packets, and compares and tests policies that are not applied.
nw_component(explain LINK nw_status nw_preview nw_injection nw_interception_ca)
