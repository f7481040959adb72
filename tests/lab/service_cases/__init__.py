"""These cases run in network namespaces (tests/service) and in a guest with Debian's kernel (tests/qemu)."""
