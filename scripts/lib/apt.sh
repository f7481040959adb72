# Installs packages for scripts/install-deps. It announces every change, and starts and enables no service.
# shellcheck disable=SC2154
apt_lock_timeout_s=300
apt_install=(apt-get install --no-install-recommends --no-upgrade --no-remove)
start_policy=${DPKG_ROOT:-}/usr/sbin/policy-rc.d
unreachable= # the first error of a package server

fail() {
	printf 'install-deps: %s\n' "$@" >&2
	exit 1
}

list_services() {
	find "${DPKG_ROOT:-}"/{lib/systemd/system,etc/init.d} -maxdepth 1 -type f ! -name '*@.*' -printf '%f\n' 2>/dev/null | sort -u || true
}

# Debian starts a service when it is installed. A service that was there before may still restart after an upgrade.
forbid_new_services() {
	list_services >"$scratch/services"
	[ ! -e "$start_policy" ] || grep -q scripts/install-deps "$start_policy" || return 0
	cat >"$start_policy" <<-SH
		#!/bin/sh
		# Written by scripts/install-deps. It has no effect after that process has ended.
		[ "\$1" != --quiet ] || shift
		! kill -0 $$ 2>/dev/null || grep -qxF -e "\$1" -e "\$1.service" "$scratch/services" || exit 101
	SH
	chmod 755 "$start_policy"
}

disable_new_services() {
	local service
	! grep -qs scripts/install-deps "$start_policy" || rm "$start_policy"
	for service in $(list_services | grep -vxFf "$scratch/services"); do
		case $service in
		*.service | *.socket | *.timer | *.path) systemctl disable --no-reload "$service" ||
			DPKG_MAINTSCRIPT_PACKAGE=neuwerk deb-systemd-helper disable "$service" ;;
		*) [ ! -e "${DPKG_ROOT:-}/etc/init.d/$service" ] || update-rc.d "$service" disable ;;
		esac >/dev/null 2>&1 || true
	done
	rm -rf "$scratch"
}

# run_apt COMMAND…: retries while another apt or dpkg holds a lock; other errors are in $errors.
run_apt() {
	local give_up=$((SECONDS + apt_lock_timeout_s)) is_said=
	until "$@" 2>"$errors"; do
		grep -qiE 'could not get lock|unable to (lock|acquire)|locked by another process' "$errors" || return 1
		[ $SECONDS -lt $give_up ] || fail "another apt or dpkg was at work for $apt_lock_timeout_s s:" "$(head -n 1 "$errors")"
		[ -n "$is_said" ] || echo "install-deps: waiting for another apt or dpkg: $(head -n 1 "$errors")"
		is_said=1
		sleep 1
	done
}

# Shows the lines of apt that say how far it is: none, where an interrupted run had left nothing but to configure.
# A terminal gets one changing line, and a log gets some of the lines.
show_progress() {
	local line count=0 log_every_count=50
	while IFS= read -r line; do
		case $line in
		"Unpacking "* | "Setting up "*)
			if [ -t 1 ]; then
				printf '\r\033[Kinstall-deps: %s' "$line"
			elif [ $((count++ % log_every_count)) -eq 0 ]; then
				echo "install-deps: $line"
			fi
			;;
		esac
	done
	[ ! -t 1 ] || echo
}

install_with_progress() { "${apt_install[@]}" -y "$@" | show_progress; }

explain_apt_error() {
	tail -n 20 "$errors" >&2
	if grep -qE 'Unable to locate package|has no installation candidate' "$errors" && [ -z "$unreachable" ]; then
		fail "the package names are those of Debian 12 and 13, and Ubuntu 24.04 with universe; this is $nw_distribution"
	elif [ -n "$unreachable" ] || grep -qE 'Failed to fetch|Unable to fetch' "$errors"; then
		fail "apt does not reach its package servers: is there a network, does it need a proxy (http_proxy)?"
	fi
	fail "apt failed: see above"
}

# A -dev package requires the same version of its library, which can force an upgrade. A terminal is asked first.
announce_changes() {
	local upgrades answer
	run_apt "${apt_install[@]}" --simulate "$@" >"$scratch/plan" || { tail -n 20 "$scratch/plan" >&2 && explain_apt_error; }
	echo "install-deps: with their dependencies, $(grep -c '^Inst [^ ]* (' "$scratch/plan") packages are new"
	upgrades=$(sed -n 's/^Inst \([^ ]*\) \[.*/\1/p' "$scratch/plan" | xargs)
	[ -n "$upgrades" ] || return 0
	echo "install-deps: they require an upgrade of: $upgrades"
	[ -t 0 ] && [ -t 1 ] || return 0
	read -r -p "Continue? [Y/n] " answer
	[[ ${answer:-y} == [yY]* ]] || fail "nothing was installed"
}

# install_packages NAME…
install_packages() {
	[ "$(id -u)" -eq 0 ] || fail "need root to install: $*"
	echo "install-deps: installing $# packages: $*"
	export DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 NEEDRESTART_SUSPEND=1
	scratch=$(mktemp -d)
	errors=$scratch/errors
	forbid_new_services
	trap disable_new_services EXIT
	trap 'exit 130' INT
	trap 'exit 143' TERM
	# An apt that was interrupted leaves half-configured packages behind.
	run_apt dpkg --configure -a || explain_apt_error
	# The old package lists may be sufficient.
	run_apt apt-get update -qq || true
	unreachable=$(grep -m 1 -E 'Failed to fetch|Could not resolve|Unable to connect' "$errors" || true)
	announce_changes "$@"
	run_apt install_with_progress "$@" || explain_apt_error
}
