# API authentication, with stored sessions and revocations.
nw_component(sessions LINK nw_fabric_node TEST_LINK nw_api)
nw_threads(sessions_test)
