# Evaluates TLS and HTTP rules, for the proxy, the poller's questions, policy tests and explain.
find_package(OpenSSL REQUIRED)
nw_room(inspection LINK nw_policy OpenSSL::Crypto TEST_LINK nw_crypto)
add_subdirectory(live)
