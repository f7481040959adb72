# Manages node identities, the cluster CA and encrypted records.
nw_module(pki LINK nw_base nw_records nw_crypto nw_state nw_proto Boost::json TEST_LINK nw_enrolment)
nw_threads(pki_test)
