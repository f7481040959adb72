# Our programs on Debian's own kernels and virtio cards, under QEMU without KVM. Root; labels `live` and `qemu`.
if(NW_FUZZ)
	return()
endif()

nw_live_programs(qemu LABELS live qemu)
nw_start_first(qemu_three_machines qemu_verifier qemu_virtio)
set_tests_properties(qemu_three_machines PROPERTIES TIMEOUT 1800) # Three emulated guests share the cores with other tests.
set_tests_properties(qemu_proxy_volume PROPERTIES TIMEOUT 3600)
nw_variants(qemu_geneve qemu_three_machines)
nw_variant_cases(qemu_verifier NewerKernel.*)
