# The HTTP syntax that both the poller and the proxy read.
nw_module(http_syntax)
