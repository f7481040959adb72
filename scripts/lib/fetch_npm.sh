#!/usr/bin/env bash
# Installs the console's npm packages into console/node_modules. npm checks each against its hash in the lock file.
#   scripts/lib/fetch_npm.sh libraries|tools    tools: also the type checker, the type generator, the linter and axe
set -euo pipefail
cd "$(dirname "$(realpath "$0")")/../../console"
exec 9<package-lock.json
flock 9

# Each marker is a copy of the lock file that was installed.
! cmp -s package-lock.json "node_modules/.installed-$1" || exit 0
selection=--omit=dev
[ "$1" != tools ] || selection=--include=dev
if ! npm ci "$selection" --ignore-scripts --no-audit --no-fund --no-update-notifier --loglevel=error; then
	echo "install-deps: npm did not get the console's packages: is there a network, does it need a proxy (https_proxy)?" >&2
	exit 1
fi
cp package-lock.json node_modules/.installed-libraries
cp package-lock.json "node_modules/.installed-$1"
