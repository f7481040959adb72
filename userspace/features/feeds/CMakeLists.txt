# Downloads, checks and stores feeds, and serves their routes.
nw_component(feeds LINK nw_api nw_named_sets nw_feed_formats nw_cluster_node nw_blocklist nw_distribution_node)
