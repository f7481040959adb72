# Queries all members and merges their responses.
nw_module(members LINK nw_handling nw_observe TEST_LINK nw_api)
nw_threads(members_test)
