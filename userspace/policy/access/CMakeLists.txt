# Describes in sentences which clients gain or lose access when one policy replaces another.
nw_module(access LINK nw_host_syntax nw_name_rules nw_set_lists)
