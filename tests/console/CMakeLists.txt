# Tests the web console in headless Chromium.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(console)
nw_python_test(console_form_edits form_edits_test.py)
nw_generic_mode(console_administration console_clients console_cluster console_feeds console_fixes console_forms console_interception
	console_manual console_merge console_safe_forms console_shared_address)
nw_timing(console_scale)
nw_variants(console_policy_source)
nw_start_first(console_pages)
