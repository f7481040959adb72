# Every command of the README, the quick starts and the guides, typed on machines in namespaces. Root; label `live`.
if(NW_FUZZ)
	return()
endif()

nw_python_test(pages_test pages_test.py)
nw_python_test(monitoring_test monitoring_test.py)
nw_python_test(nat_page_test nat_page_test.py)
nw_live_programs(docs)
nw_variants(docs_several)
nw_variant_cases(docs_tutorial "OtherStarts.*")
