# The address sets and name sets in the form that user space reads.
nw_room(set_tables LINK nw_base nw_hosts)
