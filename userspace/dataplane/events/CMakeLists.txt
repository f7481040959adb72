# Events on their way from the poller to neuwerkd.
nw_room(events LINK nw_base nw_proto)
