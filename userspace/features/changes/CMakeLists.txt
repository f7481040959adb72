# Records who changed what, and who logged in.
nw_component(changes LINK nw_users nw_history)
