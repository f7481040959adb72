# Carries Raft messages and snapshots between members.
nw_module(transport LINK nw_base nw_crypto nw_consensus nw_proto TEST_LINK nw_pki)
nw_threads(transport_test)
