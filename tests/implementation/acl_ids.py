"""ACL ids by scheme, split by whether ZooKeeper accepts them. tests/real/test_same_answers.py confirms the split."""

VALID = {
    "digest": ("u:h", "u:a:", "u:a:::", ":h", " : ", "u:a\nb", "é:é"),
    "ip": (
        *("127.0.0.1", "127.000.000.001", "+127.-0.0.1", "١٢٧.0.0.1", "10.0.0.1", "127.9.9.9/8"),
        *("0.0.0.0/0", "9.9.9.9/-0", "127.0.0.0/+031", "127.0.0.2/31", "127.0.0.1/32"),
    ),
    "world": ("anyone",),
}
# Valid since ZooKeeper 3.9.4.
IPV6 = ("::", "::1", "1::/0", "0:0:0:0:0:0:0:1", "1:2:3:4:5:6:7::", "FE80::-1/+10", "::ffff:7f00:1/128")
INVALID = {
    "digest": ("", "u", "u:", ":", "::", "u::h", "u:a:b"),
    "ip": (
        *("", "localhost", "127.1", "127.0.0.1.", "127.0.0.256", " 127.0.0.1", "0x7f.0.0.1", "1_0.0.0.1"),
        *("127.0.0.1/", "127.0.0.1/33", "127.0.0.1/-1", "127.0.0.0/255.0.0.0", "127.0.0.1/8/8", "/8"),
        *(":::", "1::2::3", "::1%lo", "[::1]", "::ffff:127.0.0.1", "::00001", "::1/129", "1:2:3:4:5:6:7"),
        "1:2:3:4::5:6:7:8",
    ),
    "world": ("", "Anyone", "someone"),
    **dict.fromkeys(("sasl", "x509", "super", "ensemble", "IP", ""), ("127.0.0.1", "")),
}


def list_ids(table):
    return [(scheme, identity) for scheme, identities in table.items() for identity in identities]
