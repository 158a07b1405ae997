"""The package ``zabcheck.traces.readers.pcap``."""
