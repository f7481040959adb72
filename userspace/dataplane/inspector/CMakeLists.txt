# Holds the handshakes of flows under TLS rules, and applies the proxy's verdicts. Checks the Host of plain HTTP.
# It uses the enums of inspection/, and links none of its X.509 code.
nw_module(inspector LINK nw_flows nw_requests nw_tls)
