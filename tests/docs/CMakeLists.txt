# Every command of the README, the quick starts and the guides, typed on machines in namespaces. Root; label `live`.
if(NW_FUZZ)
	return()
endif()

nw_python_test(pages_test pages_test.py)
nw_python_test(monitoring_test monitoring_test.py)
nw_python_test(nat_page_test nat_page_test.py)
nw_live_programs(docs)
nw_variants(docs_alerts docs_several docs_examples docs_cloud_examples)
nw_variant_cases(docs_tutorial "OtherStarts.*")

add_executable(nw_declarations declarations_main.cpp)
target_link_libraries(nw_declarations PRIVATE nw_daemon nw_client)
nw_python_test(schemas_test schemas_test.py)
set_property(TEST schemas_test APPEND PROPERTY ENVIRONMENT NW_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
