# Packages and images under systemd and cloud-init, in QEMU without KVM. Root and Debian's archive; label `images`.
if(NW_FUZZ)
	return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

nw_live_programs(images LABELS images)
