# Named sets of prefixes: the core, which does no I/O, and the component.
nw_component(address_sets LINK nw_base nw_component nw_set_tables)
nw_threads(address_sets_test)
