# Certificates of the HTTPS listener.
nw_module(certificates LINK nw_handling TEST_LINK nw_api)
nw_threads(certificates_test)
