"""Runs the shared protocol and volume cases with the appliance in network namespaces."""
from lab.appliance import main
from lab.service_cases import protocols


class Protocols(protocols.Protocols):
    pass


if __name__ == "__main__":
    main()
