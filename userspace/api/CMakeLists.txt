# Serves the routes that belong to no other module, and the API description.
nw_module(api LINK nw_policy nw_members nw_certificates Boost::json)
nw_threads(api_test)
