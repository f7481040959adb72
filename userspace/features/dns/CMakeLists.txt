# The DNS component, with its listeners, grant persistence and sharing, config keys and routes.
nw_component(dns LINK nw_names_sockets nw_address_sets nw_component nw_control nw_fabric_node nw_host nw_named_sets nw_netlink nw_supervision Boost::json)
