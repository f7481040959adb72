# Reports the queries and connections that go to entries of threat feeds.
nw_component(threats LINK nw_feeds nw_status nw_regex)
