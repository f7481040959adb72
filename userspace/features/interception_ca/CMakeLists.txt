# The CA of TLS interception, its rotation, and the intermediates of data planes.
nw_component(interception_ca LINK nw_distribution_node TEST_LINK nw_api)
