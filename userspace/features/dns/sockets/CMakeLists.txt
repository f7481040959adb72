# DNS transport over UDP, TCP and TLS.
nw_module(names_sockets LINK nw_helper_client nw_names Boost::headers OpenSSL::SSL Threads::Threads)
