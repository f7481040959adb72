#!/usr/bin/env bash
# Unpacks promtool from its package into ~/.cache/neuwerk. Remove the file for a fresh one.
#
# Installing the package can start a Prometheus server. Unpacking runs none of its scripts and needs no root.
set -euo pipefail
# shellcheck source=scripts/lib/platform.sh
. "$(dirname "$(realpath "$0")")/platform.sh"
cache=${XDG_CACHE_HOME:-$HOME/.cache}/neuwerk
[ ! -x "$cache/promtool" ] || exit 0

skip() {
	echo "install-deps: $1: the tests of the alert rules are skipped" >&2
	exit 0
}
download() { apt-get -qq -o APT::Sandbox::User="$(id -un)" download "$nw_promtool"; }

folder=$(mkdir -p "$cache" && mktemp -d "$cache/promtool.XXXXXX") || skip "cannot write to $cache"
trap 'rm -rf "$folder"' EXIT
cd "$folder"
echo "install-deps: fetching promtool"
download || { apt-get -qq update && download; } || skip "apt did not get the package $nw_promtool"
dpkg --fsys-tarfile ./*.deb | tar -x ./usr/bin/promtool || skip "cannot unpack promtool"
mv usr/bin/promtool "$cache/"
