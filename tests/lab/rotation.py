"""Gives a name other addresses in every answer, until Neuwerk has evicted some of its grants."""
import ipaddress
import itertools

from lab.dns_proxy import Upstream, address_record, exchange, query
from lab.hosts import Host

ANSWER_COUNT = 32
_numbers = itertools.count(int(ipaddress.IPv4Address("100.144.0.0")))


def rotate(client: Host, upstream: Upstream, name: str, address_count: int = 1600) -> list[str]:
    """Returns the addresses. Every lookup must succeed."""
    addresses: list[str] = []
    while len(addresses) < address_count:
        fresh = [str(ipaddress.IPv4Address(number)) for number in itertools.islice(_numbers, ANSWER_COUNT)]
        upstream.zone[name] = [address_record(name, each) for each in fresh]
        reply = exchange(client, query(name))
        assert sorted(reply.addresses) == sorted(fresh), reply.why
        addresses += fresh
    return addresses
