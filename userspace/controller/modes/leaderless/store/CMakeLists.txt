# Keeps the versions of leaderless records in the store, and derives the ordinary records from them.
nw_module(leaderless_store LINK nw_leaderless nw_control nw_records)
