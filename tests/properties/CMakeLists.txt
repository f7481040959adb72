# Tests properties of policies and packets with seeded random input.
add_library(nw_properties STATIC edits.cpp embedding.cpp filters.cpp oracle.cpp random_policy.cpp generate.cpp)
nw_optimised(nw_properties)
target_include_directories(nw_properties PUBLIC ${CMAKE_SOURCE_DIR}/tests)
target_link_libraries(nw_properties PUBLIC nw_policy)

if(NOT NW_FUZZ)
	nw_test(policy_property_test SOURCES edit_property_test.cpp families_property_test.cpp forest_property_test.cpp policy_property_test.cpp typos_property_test.cpp LINK nw_properties)
	nw_test(gateway_property_test SOURCES gateway_property_test.cpp LINK nw_properties)
	nw_test(hosts_property_test SOURCES hosts_property_test.cpp LINK nw_properties nw_names nw_flows)
	nw_test(nat_property_test SOURCES nat_property_test.cpp LINK nw_sim)
	nw_test(sets_property_test SOURCES sets_property_test.cpp LINK nw_properties nw_named_sets)
	nw_test(tls_property_test SOURCES tls_property_test.cpp LINK nw_live_policy nw_name_rules)
endif()
