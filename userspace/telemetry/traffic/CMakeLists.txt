# Decodes the backlogs and the denial counts into typed records.
nw_module(traffic LINK nw_event_feed nw_events)
