# The content of feeds and Kubernetes scopes, divided into parts for storage and distribution.
nw_module(set_lists LINK nw_base nw_crypto Boost::json)
