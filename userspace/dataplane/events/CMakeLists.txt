# Encodes the events and filters the flow lists that the poller and the proxy send to neuwerkd.
nw_module(events LINK nw_base nw_proto)
