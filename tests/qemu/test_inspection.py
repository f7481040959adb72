"""Runs the shared TLS rule cases in both forms, with the appliance on Debian's kernel and virtio cards."""
from guest_appliance import InGuest
from lab.appliance import main
from lab.service_cases import interception, tls_rules


class OneArm(InGuest, interception.SteeringWithFixedSnat, tls_rules.OneArm):
    """Each start of an appliance takes long, so this one also serves the one-arm cases of interception."""
    has_ca = True


class TwoArms(InGuest, tls_rules.TwoArms):
    pass


if __name__ == "__main__":
    main()
