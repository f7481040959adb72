# Builds the image's file tree from Debian, our packages and overlay/. It reads the variables of vm-images/build.
# shellcheck disable=SC2154

# make_root_tree DIRECTORY
make_root_tree() {
	local root=$1 wanted deb given=$scratch/given
	wanted=$(grep -v '^#' "$here/packages.txt" | tr '\n' ' ')
	[ "$release" = bookworm ] || wanted=${wanted/linux-image-6.12-amd64/linux-image-amd64}
	[ "$packages" != none ] || wanted=${wanted/chrony/systemd-timesyncd} # as in Debian's own images
	mkdir "$given"
	cp "$here/lib/finish_system.sh" "$given/"
	# The result must not depend on the file modes of the checkout.
	tar -C "$here/overlay" --owner=0 --group=0 --mode=u=rwX,go=rX -cf "$given/overlay.tar" .
	for deb in "${debs[@]}"; do
		cp "$deb" "$given/"
		wanted+=" $(dpkg-deb --field "$deb" Depends | sed -E 's/\([^)]*\)|\|[^,]*|neuwerkctl//g; s/,/ /g')"
	done
	# The initramfs is built once with all disk drivers (MODULES=most), by finish_system.sh. The earlier ones stay empty.
	# The index of man-db would differ between builds.
	# The tree goes through an archive, because mmdebstrap clamps the timestamps there.
	# shellcheck disable=SC2016 # $1 is the hook's
	mmdebstrap --mode=root --variant=minbase --architectures=amd64 --format=tar --include="$wanted" \
		--dpkgopt='path-exclude=/usr/share/locale/*' \
		--setup-hook='mkdir -p "$1/etc/initramfs-tools/conf.d"' \
		--setup-hook='echo MODULES=list >"$1/etc/initramfs-tools/conf.d/while-building"' \
		--essential-hook='echo "man-db man-db/auto-update boolean false" | chroot "$1" debconf-set-selections' \
		--customize-hook='mkdir "$1/tmp/given"' --customize-hook="sync-in $given /tmp/given" \
		--customize-hook='chroot "$1" sh /tmp/given/finish_system.sh' \
		"$release" "$root.tar" "${mirrors[@]}" &&
		mkdir "$root" && tar -C "$root" --numeric-owner --xattrs --xattrs-include='*' -xf "$root.tar" && rm "$root.tar"
}
