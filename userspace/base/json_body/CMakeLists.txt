# Reads the fields of a JSON object, with errors for API clients.
nw_module(json_body LINK nw_base Boost::json)
