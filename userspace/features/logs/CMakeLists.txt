# Exports denials, DNS decisions, flows and administrative changes.
nw_component(logs LINK nw_log_records nw_status)
