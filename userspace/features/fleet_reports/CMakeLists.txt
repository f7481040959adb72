# Brings the counters and findings of data planes to the control plane.
nw_component(fleet_reports LINK nw_distribution_node nw_status nw_threats)
