"""Sends 1 GiB in each direction and 20,000 connections through neuwerk-proxy, with the appliance on Debian's kernel and virtio cards."""
from guest_appliance import GuestAppliance, InGuest
from lab.appliance import main
from lab.service import ServiceTest
from lab.service_cases import protocols


class CountingAppliance(GuestAppliance):
    """An emulated processor is too slow to open all connections within a real minute."""
    counts_instructions = True


class Volume(InGuest, protocols.Volume, ServiceTest):
    name, appliance_class = "proxy-volume", CountingAppliance
    connections_at_once, standstill_s = 100, 2


if __name__ == "__main__":
    main()
