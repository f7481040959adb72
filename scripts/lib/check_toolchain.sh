#!/usr/bin/env bash
# Fails if a compiler or interpreter in the PATH is missing or too old. The supported distributions have only older ones.
set -euo pipefail
status=0

# require NAME VERSION COMMAND…: the first number that the command prints is its version.
require() {
	local name=$1 wanted=$2 found
	found=$("${@:3}" 2>/dev/null | grep -m 1 -oE '[0-9]+(\.[0-9]+)+' | head -n 1 || true)
	if [ -z "$found" ] || ! printf '%s\n' "$wanted" "$found" | sort -CV; then
		echo "install-deps: the build needs $name $wanted or later, and $3 in the PATH is ${found:-missing}" >&2
		status=1
	fi
}

require GCC 16 g++ -dumpfullversion
require CMake 4.4 cmake --version
require Rust 1.100 cargo --version
require Python 3.15 python3 --version
require Node.js 26 node --version
[ $status -eq 0 ] || echo "install-deps: docs/install/source.md says where to get them; nothing was installed" >&2
exit $status
