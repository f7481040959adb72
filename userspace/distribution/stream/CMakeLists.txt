# The streams of the Distribution plane over gRPC and mutual TLS.
nw_room(stream LINK nw_distribution)
