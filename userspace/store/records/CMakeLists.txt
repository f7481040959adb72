# Defines the table of all replicated record types.
nw_paths(records_test.cpp NW_RECORDS_PAGE=docs/internals/records.md)
nw_module(records LINK nw_base)
