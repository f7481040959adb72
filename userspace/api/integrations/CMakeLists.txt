# Routes that store settings for external systems.
nw_module(integrations LINK nw_members nw_certificates nw_policy TEST_LINK nw_api)
nw_threads(integrations_test)
