# Evaluates TLS and HTTP rules.
nw_module(inspection LINK nw_crypto nw_policy OpenSSL::Crypto)
