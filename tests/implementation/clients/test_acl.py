"""Validation and matching of ACL ids, and authentication."""

from ipaddress import ip_network

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.implementation.acl_ids import INVALID, IPV6, VALID, list_ids
from zabcheck.formats.jute import Acl
from zabcheck.formats.keeper_error import KeeperError
from zabcheck.implementation.clients.acl import authenticate, fixup_acl
from zabcheck.implementation.clients.ip_scheme import contains_client, format_client_address


def is_accepted(scheme, identity, **options):
    try:
        return bool(fixup_acl([Acl(31, scheme, identity)], (), **options))
    except KeeperError:
        return False


def test_accepts_the_same_ids_as_zookeeper():
    ids = [*list_ids(VALID), *list_ids(INVALID)]
    assert [pair for pair in ids if is_accepted(*pair)] == list_ids(VALID)


@pytest.mark.parametrize("accepts_ipv6", [True, False])
def test_ipv6_ids_depend_on_the_release(accepts_ipv6):
    assert {is_accepted("ip", network, accepts_ipv6=accepts_ipv6) for network in IPV6} == {accepts_ipv6}


@pytest.mark.slow
@given(st.ip_addresses(), st.data())
def test_matches_networks_as_the_standard_library_does(address, data):
    bits = st.integers(0, address.max_prefixlen - 1)
    acl_id = f"{type(address)(int(address) ^ 1 << data.draw(bits)).exploded}/{data.draw(bits) + 1}"
    if not (getattr(address, "ipv4_mapped", None) or ("." in acl_id and ":" in acl_id)):
        expected = address in ip_network(acl_id, strict=False)
        assert contains_client(acl_id, format_client_address(str(address))) == expected


def test_networks_of_the_other_family_never_match():
    assert not contains_client("::/0", "127.0.0.1")
    assert not contains_client("0.0.0.0/0", format_client_address("::1"))
    assert contains_client("127.0.0.1", format_client_address("::ffff:127.0.0.1"))


def test_ip_authentication_ignores_the_claimed_address():
    assert authenticate("ip", b"10.0.0.1", address="127.0.0.1") == (("ip", "127.0.0.1"),)
