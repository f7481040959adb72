#!/usr/bin/env bash
# Installs OpenTofu and its AWS provider from conda-forge into ~/.cache/neuwerk.
#
# Debian 12 has no OpenTofu. Without micromamba, the tests of the Terraform module are skipped.
set -euo pipefail
folder=${XDG_CACHE_HOME:-$HOME/.cache}/neuwerk/opentofu
packages=(opentofu=1.11.5 terraform-provider-aws=6.46.0)
# The file `versions` is written last, so an interrupted installation is repeated.
[ "$(cat "$folder/versions" 2>/dev/null)" != "${packages[*]}" ] || exit 0

skip() {
	echo "install-deps: $1: the tests that need it are skipped" >&2
	exit 0
}
command -v micromamba >/dev/null || skip "OpenTofu needs micromamba, which is not installed"
echo "install-deps: fetching ${packages[*]}"
rm -rf "$folder"
micromamba create -q -y -p "$folder" -c conda-forge "${packages[@]}" || skip "micromamba did not get OpenTofu"
echo "${packages[*]}" >"$folder/versions"
