"""Reads a server's ``zoo.cfg`` in one call."""

from zabcheck.formats.config.java_properties import load_properties
from zabcheck.implementation.configuration import parse_configuration


def read_configuration(path):
    return parse_configuration(path, load_properties(path))
