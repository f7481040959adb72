# Implements the join protocol.
nw_module(enrolment LINK nw_pki nw_lookup)
nw_threads(enrolment_test)
