# Evaluates TLS and HTTP rules, for the proxy, the poller's questions, policy tests and explain.
find_package(OpenSSL REQUIRED)
nw_room(inspection LINK nw_crypto nw_policy OpenSSL::Crypto)
add_subdirectory(live)
add_subdirectory(verdicts)
