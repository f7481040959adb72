# The content of feeds and Kubernetes scopes, in the form that is stored and sent.
find_package(Boost 1.81 REQUIRED COMPONENTS json)
nw_room(set_lists LINK nw_base nw_crypto Boost::json)
