# Parses, validates and compiles policy documents.
# Each library below is seen by one source file only.
nw_paths(gateway_test.cpp NW_GATEWAY_POLICY=tests/compatibility/policy-level-5.yaml)
nw_paths(conversion_test.cpp NW_COMPATIBILITY=tests/compatibility)
nw_paths(manual_test.cpp NW_POLICY_PAGE=docs/reference/policy.md)
nw_module(policy LINK nw_classifier nw_policy_document nw_policy_gateway nw_policy_language nw_policy_sets nw_node nw_model nw_host_syntax nw_base Boost::json nw_yaml nw_regex OpenSSL::Crypto)
