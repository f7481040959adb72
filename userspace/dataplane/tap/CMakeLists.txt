# Carries captured packets from XDP and the poller to neuwerkd.
nw_module(tap LINK nw_base)
