# Records what each client did, and serves searches across all nodes.
nw_component(history LINK nw_history_store nw_status nw_fleet_reports nw_lookup)
