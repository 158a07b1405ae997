"""Parsers and writers for ``zoo.cfg``, dynamic configuration files and configuration strings.

The *static* configuration is ``zoo.cfg``. A *dynamic* configuration is a ``zoo.cfg.dynamic.*`` file, which holds
only the membership. A *configuration string* is the membership as sent between servers and stored in
``/zookeeper/config``. All three parse to an `ensemble.EnsembleConfig`.

May import the top-level modules of `zabcheck.formats`, `zabcheck.formats.streams`, `zabcheck.model` and
`zabcheck.checker`.
"""
