"""Lets external measurement scripts boot a guest with only this folder on their module path.

They import `guest`, `initramfs` and this module. The symbolic link `lab` in this folder makes the package importable for them.
"""
from lab.qemu import Tap, mac_of

__all__ = ["Tap", "mac_of"]
