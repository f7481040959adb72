# Packet captures of real appliances, read by tshark and tcpdump. The tests need root and BPF.
if(NW_FUZZ)
	return()
endif()
nw_live_programs(capture)
