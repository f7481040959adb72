# Manages service accounts, tokens and signing keys.
nw_module(identity LINK nw_crypto nw_state Boost::json)
nw_threads(identity_test)
