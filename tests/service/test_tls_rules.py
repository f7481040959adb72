"""Runs the shared TLS rule cases with the appliance in network namespaces."""
from lab.appliance import main
from lab.service_cases import tls_rules


class OneArm(tls_rules.OneArm):
    pass


class TwoArms(tls_rules.TwoArms):
    pass


if __name__ == "__main__":
    main()
