"""Finds the Apache ZooKeeper processes that a command has started."""

import subprocess


def list_apache_servers(folder):
    """Return the command lines of the running servers whose files are in ``folder``."""
    listing = subprocess.run(["ps", "-ewwo", "args"], check=True, capture_output=True, text=True).stdout
    return [line for line in listing.splitlines() if "QuorumPeerMain" in line and str(folder) in line]
