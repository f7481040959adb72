# Packs the programs in $build into $scratch/out, with one function for each format. It reads the variables of scripts/package.
# shellcheck disable=SC2154
export NW_COMPRESSION=${NW_COMPRESSION:-6}

# quietly COMMAND…: shows the end of the output after a failure.
quietly() { "$@" >"$scratch/log" 2>&1 || { tail -n 30 "$scratch/log" >&2 && exit 1; }; }
reproducible_tar() { tar --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -c "$@"; }

# copy_cxx_library DIRECTORY: the programs need the libstdc++ of their compiler, which is newer than Debian's.
copy_cxx_library() {
	local prefix=
	[ "$arch" = "$native" ] || prefix=aarch64-linux-gnu-
	mkdir -p "$1"
	"${prefix}strip" --strip-unneeded -R .comment -o "$1/libstdc++.so.6" "$("${prefix}g++" -print-file-name=libstdc++.so.6)"
	patchelf --remove-rpath "$1/libstdc++.so.6"
	chmod 644 "$1/libstdc++.so.6"
}

pack_deb() {
	copy_cxx_library "$scratch/deb/neuwerk"
	cp -r userspace/packaging/debian "$scratch/deb/neuwerk/"
	cat >"$scratch/deb/neuwerk/debian/changelog" <<END
neuwerk ($version) $release; urgency=medium

  * Built from the source tree; changelog.gz says what is new.

 -- $(sed -n 's/^Maintainer: //p' userspace/packaging/debian/control)  $(date -u -R -d "@$SOURCE_DATE_EPOCH")
END
	quietly env -C "$scratch/deb/neuwerk" NW_BUILD="$build" NW_RELEASE="$release" dpkg-architecture -a "$arch" -c debian/rules binary
	mv "$scratch"/deb/*.deb "$scratch/out/"
}

# Fills $scratch/neuwerk with a tree that runs from any directory.
make_relocatable_tree() {
	local tree=$scratch/neuwerk from=userspace/packaging
	[ ! -d "$tree" ] || return 0
	DESTDIR=$scratch quietly cmake --install "$build" --strip --prefix /usr/local
	mv "$scratch/usr/local" "$tree"
	install -D -m 644 $from/debian/sandbox.conf "$tree/lib/systemd/system/neuwerkd.service.d/sandbox.conf"
	install -D -m 644 $from/debian/neuwerk.sysusers "$tree/lib/sysusers.d/neuwerk.conf"
	install -D -m 644 $from/debian/neuwerk.tmpfiles "$tree/lib/tmpfiles.d/neuwerk.conf"
	install $from/archive/install "$tree/"
	copy_cxx_library "$tree/lib"
	python3 -B scripts/lib/packaging/bundle_libraries.py "$tree" "$arch"
}

pack_archive() {
	make_relocatable_tree
	reproducible_tar -C "$scratch" neuwerk | gzip -n >"$scratch/out/neuwerk_${version}_$arch.tar.gz"
}

# The packages of the base are only unpacked, so no program of another architecture has to run.
pack_oci() {
	local image=$scratch/image
	make_relocatable_tree
	quietly mmdebstrap --mode=root --variant=extract --architectures="$arch" --include=busybox,ca-certificates,iproute2,netbase,nftables \
		"$release" "$image" ${NW_MIRROR:+"$NW_MIRROR"}
	install userspace/packaging/container/entrypoint "$image/"
	(
		cd "$image" || exit
		rm -rf --one-file-system dev var etc/{apt,hostname,resolv.conf} usr/share/{locale,man}
		for folder in bin sbin lib lib64; do [ -e $folder ] || [ ! -e usr/$folder ] || ln -s usr/$folder $folder; done
		mkdir -p opt run tmp etc/neuwerk var/{lib,log}/neuwerk
		chmod 700 var/lib/neuwerk
		ln -s ../run var/run
		for tool in sh arping awk cat ls mkdir mount; do ln -s busybox bin/$tool; done
		LC_ALL=C
		awk 1 usr/share/ca-certificates/mozilla/*.crt >etc/ssl/certs/ca-certificates.crt
		printf '%s\n' root:x:0:0::/:/bin/sh neuwerk-proxy:x:990:990::/:/bin/false neuwerkd:x:991:991::/:/bin/false >etc/passwd
		printf '%s\n' root:x:0: neuwerk-proxy:x:990: neuwerkd:x:991: >etc/group
		cp -a "$scratch/neuwerk" opt/
	)
	reproducible_tar -C "$image" -f "$scratch/layer.tar" .
	python3 -B scripts/lib/packaging/oci_layout.py "$scratch/layer.tar" "$arch" "$version" "$scratch/layout"
	reproducible_tar -C "$scratch/layout" -f "$scratch/out/neuwerk_${version}_$arch.oci.tar" blobs index.json manifest.json oci-layout
}
