#!/usr/bin/env bash
# Unpacks systemd-resolved from its Debian package into ~/.cache/neuwerk.
#
# Installing the package would replace /etc/resolv.conf. The program uses a private library of the installed systemd, so
# it is fetched again when that changes.
set -euo pipefail
cache=${XDG_CACHE_HOME:-$HOME/.cache}/neuwerk
version=$(dpkg-query -W -f='${Version}' systemd)
if [ -x "$cache/systemd-resolved" ] && grep -qsxF "$version" "$cache/systemd-resolved.version"; then
	exit 0
fi

download() { apt-get -qq -o APT::Sandbox::User="$(id -un)" download "$1"; }

mkdir -p "$cache"
folder=$(mktemp -d "$cache/resolved.XXXXXX")
trap 'rm -rf "$folder"' EXIT
cd "$folder"
echo "install-deps: fetching systemd-resolved"
# A mirror drops old point releases.
download "systemd-resolved=$version" || { apt-get -qq update && download systemd-resolved; }
dpkg -x ./*.deb .
mv lib/systemd/systemd-resolved "$cache/"
echo "$version" >"$cache/systemd-resolved.version"
