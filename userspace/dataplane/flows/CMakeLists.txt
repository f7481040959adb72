# Flow tracking and NAT, independent of DPDK and the system clock.
# No DPDK, no libbpf, no clock.
nw_module(flows LINK nw_base nw_admission nw_tls nw_hosts nw_set_tables)
if(TARGET flows_test)
	set_property(TEST flows_test APPEND PROPERTY LABELS threads)
endif()
