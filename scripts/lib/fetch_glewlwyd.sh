#!/usr/bin/env bash
# Unpacks the OpenID Connect provider Glewlwyd from its Debian package into ~/.cache/neuwerk.
#
# Installing the package would start a login server that has a default password.
set -euo pipefail
target=${XDG_CACHE_HOME:-$HOME/.cache}/neuwerk/glewlwyd
[ ! -d "$target" ] || exit 0

echo "install-deps: fetching glewlwyd"
mkdir -p "$target.partial"
cd "$target.partial"
download=(apt-get -qq -o APT::Sandbox::User="$(id -un)" download glewlwyd)
"${download[@]}" || { apt-get -qq update && "${download[@]}"; }
dpkg -x ./glewlwyd_*.deb .
mv "$target.partial" "$target"
