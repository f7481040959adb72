# Identity: tokens, keys, service accounts.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_room(identity LINK nw_crypto nw_state Boost::json)
nw_threads(identity_test)
