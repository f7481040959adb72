#!/usr/bin/env bash
# Puts ruff, which Debian 12 does not have, from PyPI into build/ruff.
set -euo pipefail
version=0.17.8
folder=$(dirname "$(realpath "$0")")/../../build/ruff

[ "$("$folder/bin/ruff" --version 2>/dev/null)" != "ruff $version" ] || exit 0
rm -rf "$folder"
python3 -m pip install --quiet --disable-pip-version-check --root-user-action ignore --only-binary :all: \
	--target "$folder" "ruff==$version" && exit 0
echo "install-deps: pip did not get ruff $version: is there a network, does it need a proxy (https_proxy)?" >&2
exit 1
