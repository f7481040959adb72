# Applies the host's routing rules to forwarded packets, and defines the rules that Neuwerk adds.
nw_module(routing LINK nw_netlink)
