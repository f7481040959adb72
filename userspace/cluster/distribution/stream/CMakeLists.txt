# Carries the distribution protocol over gRPC and mutual TLS.
nw_module(stream LINK nw_distribution)
