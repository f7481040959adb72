# Packages and images under systemd and cloud-init, in QEMU without KVM. Root and Debian's archive; label `images`.
if(NW_FUZZ)
	return()
endif()

nw_live_programs(images LABELS images)
