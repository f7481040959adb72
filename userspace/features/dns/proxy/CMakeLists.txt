# DNS proxy logic and DNS grants, without sockets or threads.
# Only answer.cpp uses ldns.
pkg_check_modules(ldns REQUIRED IMPORTED_TARGET ldns)
nw_module(names LINK nw_base nw_event_feed nw_name_rules Boost::headers PkgConfig::ldns)
nw_threads(names_test)
if(TARGET names_test AND NW_SANITIZE)
	set_property(TEST names_test APPEND PROPERTY ENVIRONMENT NW_SANITIZED=1)
endif()
