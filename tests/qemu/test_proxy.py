"""Runs the shared cases that go through neuwerk-proxy, with the appliance on Debian's kernel and virtio cards."""
from guest_appliance import InGuest
from lab.appliance import main
from lab.service import ServiceTest
from lab.service_cases import grants, interception, lifecycle, protocols


class Lifecycle(InGuest, lifecycle.FailsClosed, grants.ExpiringGrants, ServiceTest):
    name = "proxy-life"


class TwoArms(InGuest, interception.Steering, interception.Refusals, protocols.Protocols):
    transfer_bytes = 48 << 20
    connection_count, connections_at_once, connections_within_s = 500, 20, 180
    standstill_s = 2


if __name__ == "__main__":
    main()
