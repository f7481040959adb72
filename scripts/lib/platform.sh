# Names the tools and packages that differ between the supported distributions. Source it.
# shellcheck disable=SC2034
# shellcheck source=/dev/null
read -r nw_release nw_distribution < <(. "${DPKG_ROOT:-}/etc/os-release" &&
	echo "${UBUNTU_CODENAME:-${VERSION_CODENAME:-unknown}} $PRETTY_NAME")

# Debian 13. A distribution that is not listed below gets these names too.
nw_llvm=22
nw_bpf_clang=clang-17 # The code of clang 19 doubles the verifier's work, almost to the limit of Linux 6.1.
nw_boost=(libboost-dev libboost-json-dev)
nw_bpftool=bpftool nw_perf=linux-perf nw_promtool=promtool
nw_browser=(chromium-headless-shell chromium-driver)
nw_glewlwyd_libraries=(libcbor0.10 libconfig11 libhoel1.4t64 libiddawc1.1t64 liboath0t64)
nw_linux_6_12=linux-image
nw_formatter=() # Other versions than 16 format differently.

case $nw_release in
bookworm)
	nw_bpf_clang=clang-16 nw_formatter=(clang-format-16)
	nw_boost=(libboost1.81-dev libboost-json1.81-dev)
	nw_promtool=prometheus
	nw_glewlwyd_libraries=(libcbor0.8 libconfig9 libhoel1.4 libiddawc1.1 liboath0)
	nw_linux_6_12=linux-image-6.12
	;;
noble)
	nw_llvm=19 nw_formatter=(clang-format-16)
	nw_bpftool=linux-tools-$(uname -r) nw_promtool=prometheus
	nw_perf=$nw_bpftool
	nw_browser=() # Ubuntu has Chromium only as a snap, so the console tests are skipped.
	nw_glewlwyd_libraries=(libcbor0.10 libconfig9 libhoel1.4t64 libiddawc1.1t64 liboath0t64)
	;;
esac
