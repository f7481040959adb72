"""The cases of tests/service/ that go through neuwerk-proxy, with the appliance on Debian's kernel and virtio cards."""
from guest_appliance import InGuest  # It adds tests/service to the path.

import test_http
import test_interception
import test_lifecycle
import test_protocols
from lab import ServiceTest

from appliance import main


class Lifecycle(InGuest, test_lifecycle.FailsClosed, test_http.ExpiringGrants, ServiceTest):
    name = "proxy-life"


class TwoArms(InGuest, test_interception.Steering, test_interception.Refusals, test_protocols.Protocols):
    transfer_bytes = 48 << 20
    connection_count, connections_at_once, connections_within_s = 500, 20, 180
    standstill_s = 2


if __name__ == "__main__":
    main()
