#!/bin/busybox sh
# The first process of a test guest: runs each line of its second serial port as a script, and answers with a line.
/bin/busybox --install -s /bin
export PATH=/usr/sbin:/usr/bin:/bin HOME=/tmp
mount -t devtmpfs dev /dev
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t bpf bpf /sys/fs/bpf
mount -t tmpfs -o size=2g records /var/lib # larger than the memory: neuwerkd wants free space
ulimit -l unlimited
ulimit -n 65536
for module in /modules/*; do insmod "$module"; done
ip link delete bond0 # the module makes one
ip link set lo up
exec 3<>/dev/ttyS1
stty raw -echo <&3
echo up >&3
while read -r length script <&3; do
	[ "$length" = "${#script}" ] || { echo garbled >&3 && continue; }
	echo "$script" | base64 -d >/tmp/script
	# Busybox's own shell would take its ip instead of iproute2's.
	/usr/bin/dash -e /tmp/script </dev/null >/tmp/output 2>&1 3>&-
	echo "$? $(base64 -w0 /tmp/output)" >&3
done
