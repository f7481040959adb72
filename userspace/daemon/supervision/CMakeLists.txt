# The poller's process, and what neuwerkd asks it.
nw_room(supervision LINK nw_events nw_host nw_proto TEST_LINK nw_control)
nw_threads(supervision_test)
