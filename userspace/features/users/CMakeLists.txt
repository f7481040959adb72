# Lists and ends console sessions, and knows the names of users.
nw_component(users LINK nw_sessions)
