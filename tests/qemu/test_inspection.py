"""The cases of tests/service/test_tls_rules.py in both forms, with the appliance on Debian's kernel and virtio cards."""
from guest_appliance import InGuest  # It adds tests/service to the path.

import test_interception
import test_tls_rules

from appliance import main


class OneArm(InGuest, test_interception.Steering, test_tls_rules.OneArm):
    """Each start of an appliance takes long, so this one also serves the one-arm cases of interception."""
    source, dataplane, has_ca = test_interception.OneArm.source, test_interception.OneArm.dataplane, True


class TwoArms(InGuest, test_tls_rules.TwoArms):
    pass


if __name__ == "__main__":
    main()
