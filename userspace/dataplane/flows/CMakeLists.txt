# The pure core of the poller: flows, ports and timers over spans of memory. No DPDK, no libbpf, no clock.
nw_room(flows LINK nw_base nw_tls)
if(TARGET flows_test)
	set_tests_properties(flows_test PROPERTIES LABELS threads)
endif()
