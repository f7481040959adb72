#!/usr/bin/env bash
# Installs dependency groups of pyproject.toml into the virtual environment build/python.
#   scripts/lib/fetch_python.sh GROUP…
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/../.."
exec 9<pyproject.toml
flock 9

# Each marker is a copy of the pyproject.toml that was installed.
missing=()
for group in $(printf '%s\n' "$@" | sort -u); do cmp -s pyproject.toml "build/python/.installed-$group" || missing+=("$group"); done
[ ${#missing[@]} -gt 0 ] || exit 0
echo "install-deps: fetching the Python packages of: ${missing[*]}"
python3 -m venv build/python
if ! build/python/bin/python3 -m pip install --quiet --disable-pip-version-check --only-binary :all: "${missing[@]/#/--group=}"; then
	echo "install-deps: pip did not get the packages: is there a network, does it need a proxy (https_proxy)?" >&2
	exit 1
fi
for group in "${missing[@]}"; do cp pyproject.toml "build/python/.installed-$group"; done
