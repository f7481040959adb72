#!/usr/bin/env bash
# Unpacks the kernels of the QEMU tests into ~/.cache/neuwerk/kernels; none is installed on this machine.
#
# `stock` is Debian's cloud kernel, `newer` that of Linux 6.12, which a mirror may lack. With the argument
# `image`, it also fetches the kernel of the VM image, which has the drivers of more cards. With `full`, it fetches
# Debian's ordinary kernel, which has PPP. Remove a folder for a fresh one.
set -euo pipefail
# shellcheck source=scripts/lib/platform.sh
. "$(dirname "$(realpath "$0")")/platform.sh"
kernels=${XDG_CACHE_HOME:-$HOME/.cache}/neuwerk/kernels
mkdir -p "$kernels"

# fetch NAME META-PACKAGE
fetch() {
	local folder=$kernels/$1 package
	[ ! -d "$folder" ] || return 0
	package=$(apt-cache depends "$2" 2>/dev/null | sed -n 's/^ *Depends: \(linux-image-[0-9].*\)/\1/p') || true
	[ -n "$package" ] || return 1
	echo "install-deps: fetching $package"
	rm -rf "$folder.new"
	mkdir "$folder.new" &&
		(cd "$folder.new" && apt-get -qq -o APT::Sandbox::User="$(id -un)" download "$package" &&
			dpkg -x ./*.deb . && rm ./*.deb && { [ -d lib ] || ln -s usr/lib lib; } &&
			/sbin/depmod -b . "${package#linux-image-}") &&
		mv "$folder.new" "$folder"
}

fetch stock linux-image-cloud-amd64 || { apt-get -qq update && fetch stock linux-image-cloud-amd64; } ||
	echo "install-deps: apt did not get linux-image-cloud-amd64: the tests in QEMU are skipped" >&2
fetch newer "$nw_linux_6_12-cloud-amd64" || echo "install-deps: no newer kernel: its tests are skipped"
[ "${1:-}" != image ] || fetch image "$nw_linux_6_12-amd64" || echo "install-deps: apt did not get $nw_linux_6_12-amd64" >&2
[ "${1:-}" != full ] || fetch full linux-image-amd64 || echo "install-deps: apt did not get linux-image-amd64" >&2
