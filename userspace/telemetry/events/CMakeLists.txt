# The typed event feed of neuwerkd, and its event types.
nw_module(event_feed LINK nw_base)
nw_threads(event_feed_test)
