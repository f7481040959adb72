# Consensus messages and snapshots between members.
nw_room(transport LINK nw_base nw_crypto nw_consensus nw_proto TEST_LINK nw_pki)
nw_threads(transport_test)
