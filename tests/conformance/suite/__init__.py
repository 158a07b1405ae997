"""The stored traces that confirm the branches of the protocol on Apache ZooKeeper; see docs/development/testing.md."""
