# The first config.yaml of a host, from its interfaces and a few answers.
nw_room(setup LINK nw_host)
