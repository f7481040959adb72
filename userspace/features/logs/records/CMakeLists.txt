# Turns denials and flows into log records whose totals add up.
nw_module(log_records LINK nw_log_outputs nw_traffic)
