# Temporary blocks of addresses, and the networks that are exempt from them.
nw_component(blocklist LINK nw_address_sets nw_netlink nw_fabric_node nw_control nw_host)
nw_threads(blocklist_test)
