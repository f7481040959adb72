# Builds a bootable disk from a file tree, without a loop device or mount. It reads the variables of vm-images/build.
# shellcheck disable=SC2154

# In MiB. The root is last, so that it can grow.
disk_mib=2048 bios_at=1 efi_at=2 root_at=18

# uuid_for WORD: prints a UUID that is reproducible for one build and differs between builds.
uuid_for() {
	echo "$name $SOURCE_DATE_EPOCH $1" | sha256sum | sed -E 's/(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/\1-\2-4\3-8\4-\5/'
}

# put_at MIB FILE DISK
put_at() {
	dd if="$2" of="$3" bs=1M seek="$1" conv=notrunc,sparse status=none
}

# make_root_file_system TREE FILE
make_root_file_system() {
	local used inode
	export E2FSPROGS_FAKE_TIME=$SOURCE_DATE_EPOCH
	mke2fs -q -t ext4 -b 4096 -m 1 -L appliance -U "$(uuid_for root)" -E "hash_seed=$(uuid_for hash)" -d "$1" "$2" \
		$((disk_mib - root_at - 1))M >/dev/null
	# The file system has copied the times at which the tree was unpacked.
	used=$(dumpe2fs -h "$2" 2>/dev/null | awk '/^Inode count:/ { all = $3 } /^Free inodes:/ { print all - $3 }')
	for inode in 2 $(seq 11 "$used"); do
		echo "set_inode_field <$inode> atime @$SOURCE_DATE_EPOCH"
		echo "set_inode_field <$inode> ctime @$SOURCE_DATE_EPOCH"
	done | debugfs -w -f - "$2" >/dev/null 2>&1
	e2fsck -fn "$2" >/dev/null 2>&1 || fail "the root file system is not sound: is the disk of $scratch full?"
}

# make_disk TREE DISK
make_disk() {
	local root=$1 disk=$2
	truncate -s ${disk_mib}M "$disk"
	sfdisk --quiet --no-tell-kernel "$disk" <<-END
		label: gpt
		label-id: $(uuid_for disk)
		${disk}14: start=${bios_at}MiB, size=$((efi_at - bios_at))MiB, uuid=$(uuid_for 14), type=21686148-6449-6E6F-744E-656564454649
		${disk}15: start=${efi_at}MiB, size=$((root_at - efi_at))MiB, uuid=$(uuid_for 15), type=uefi
		${disk}1: start=${root_at}MiB, size=$((disk_mib - root_at - 1))MiB, uuid=$(uuid_for 1), type=linux
	END
	"$here/lib/bios_loader.py" "$disk" "$root/usr/lib/grub/i386-pc/boot.img" "$root/boot/grub/core.img" $((bios_at * 2048))

	mkfs.vfat --invariant -C -n EFI "$scratch/efi" $(((root_at - efi_at) * 1024)) >/dev/null
	mmd -i "$scratch/efi" ::EFI ::EFI/BOOT
	mcopy -m -i "$scratch/efi" "$root/boot/grub/bootx64.efi" ::EFI/BOOT/BOOTX64.EFI
	put_at $efi_at "$scratch/efi" "$disk"

	make_root_file_system "$root" "$scratch/ext4"
	put_at $root_at "$scratch/ext4" "$disk"
}
