# The component that maintains the data ports and the poller.
nw_component(ports LINK nw_status)
