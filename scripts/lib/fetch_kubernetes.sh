#!/usr/bin/env bash
# Installs kube-apiserver and kubectl from conda-forge into ~/.cache/neuwerk/kubernetes. Remove the folder for a fresh one.
#
# Debian has no API server. Without micromamba, the tests that need one are skipped.
set -euo pipefail
folder=${XDG_CACHE_HOME:-$HOME/.cache}/neuwerk/kubernetes
version=1.34.3
[ ! -x "$folder/bin/kube-apiserver" ] || [ ! -x "$folder/bin/kubectl" ] || exit 0

skip() {
	echo "install-deps: $1: the tests of Kubernetes sources are skipped" >&2
	exit 0
}
command -v micromamba >/dev/null || skip "micromamba is not installed"
echo "install-deps: fetching kube-apiserver $version"
rm -rf "$folder"
micromamba create -q -y -p "$folder" -c conda-forge "kubernetes-server=$version" "kubernetes-client=$version" ||
	skip "micromamba did not get kubernetes-server"
