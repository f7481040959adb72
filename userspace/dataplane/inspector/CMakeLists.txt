# Applies TLS rules in the poller. It uses the enums of inspection/, and links none of its X.509 code.
nw_room(inspector LINK nw_flows nw_tls)
