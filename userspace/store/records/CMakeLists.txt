# Defines the table of all replicated record types, and the formats that the API and the migration share.
nw_paths(records_test.cpp NW_RECORDS_PAGE=docs/internals/records.md)
nw_module(records LINK nw_base)
target_link_libraries(nw_records PRIVATE nw_crypto nw_json_body nw_regex)
