# Forwards API requests to another member.
nw_module(forwarding LINK nw_pki TEST_LINK nw_enrolment nw_transport)
nw_threads(forwarding_test)
