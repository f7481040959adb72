#!/bin/sh
# Turns the new system into an appliance without a machine identity. It runs inside it, with its inputs in /tmp/given.
set -eu
cd /
tar --no-overwrite-dir --keep-directory-symlink -xf /tmp/given/overlay.tar
systemctl enable systemd-networkd.service
# No background job may change the appliance or put load on it.
systemctl mask apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer e2scrub_reap.service man-db.timer
if ls /tmp/given/*.deb >/dev/null 2>&1; then
	dpkg --install /tmp/given/*.deb
	systemctl enable neuwerk.target neuwerk-banner.timer neuwerk-read-only.service
	mkdir -p etc/issue.d
	ln -s /run/neuwerk-banner etc/issue.d/neuwerk.issue
else
	find etc usr var/lib/cloud -depth -name '*neuwerk*' -exec rm -r {} +
fi
rm etc/initramfs-tools/conf.d/while-building
update-initramfs -u -k all

# Both boot loaders find the root file system by its label, and read grub.cfg from it.
cat >/tmp/given/early.cfg <<'END'
search.fs_label appliance root
set prefix=($root)/boot/grub
END
set -- --config /tmp/given/early.cfg --prefix /boot/grub part_gpt ext2 search_label normal linux serial terminal test
grub-mkimage --format i386-pc --output /boot/grub/core.img "$@" biosdisk
grub-mkimage --format x86_64-efi --output /boot/grub/bootx64.efi "$@" efi_gop

rm -rf /tmp/given etc/ssh/ssh_host_* var/lib/dbus/machine-id var/log/*.log
echo localhost >etc/hostname
echo LANG=C.UTF-8 >etc/default/locale
ln -sf ../run/systemd/resolve/stub-resolv.conf etc/resolv.conf
