# Bounded queues in front of the journal, files, syslog servers and IPFIX collectors.
nw_module(log_outputs LINK nw_base nw_lookup OpenSSL::SSL Threads::Threads)
nw_threads(log_outputs_test)
