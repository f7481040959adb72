# Copies flows between the pollers of a failover pair. It does no I/O and reads no clock.
nw_module(sharing LINK nw_inspector nw_proto)
