# Live tests of single sign-on and login links.
if(NOT NW_FUZZ)
	nw_live_programs(login)
	nw_generic_mode(login_glewlwyd login_links login_sso)
	nw_mostly_waits(login_links login_revocation)
	nw_variant_cases(login_revocation Modes.*)
endif()
