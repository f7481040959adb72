# Keeps the data ports configured and the poller running.
nw_component(ports LINK nw_status)
