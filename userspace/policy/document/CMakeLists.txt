# Reads JSON and YAML into a document tree, and writes it.
# Its tests go through policy/.
nw_module(policy_document LINK nw_node nw_base Boost::json nw_yaml)
