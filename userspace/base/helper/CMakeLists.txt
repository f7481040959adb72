# The requests that neuwerkd sends to its privileged helper, their encoding, and the client.
nw_module(helper_client LINK nw_base Boost::headers Threads::Threads)
