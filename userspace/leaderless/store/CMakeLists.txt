# Keeps the versions of leaderless records in the store.
nw_room(leaderless_store LINK nw_leaderless nw_control nw_integrations)
