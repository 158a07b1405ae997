"""The C extensions; everything else about the distribution is in pyproject.toml.

They are optional: where they cannot be compiled, the installation succeeds, and the interpreted engine and the Python
readers do the work.

`ZABCHECK_CFLAGS`  flags added to compiling and linking, for example `-fsanitize=thread`
`ZABCHECK_CORE`    `required` turns a failed compilation into a failed installation
"""

import os
import shlex
from pathlib import Path

from setuptools import Extension, setup

extra_flags = shlex.split(os.environ.get("ZABCHECK_CFLAGS", ""))


def declare_extension(name: str, csrc: Path) -> Extension:
    return Extension(
        name,
        sources=sorted(str(path) for path in csrc.rglob("*.c")),
        include_dirs=[str(csrc)],
        define_macros=[("Py_LIMITED_API", "0x030b0000")],
        py_limited_api=True,
        depends=sorted(str(path) for path in csrc.rglob("*.h")),
        extra_compile_args=["-O3", "-std=c11", "-fvisibility=hidden", "-pthread", *extra_flags],
        extra_link_args=["-pthread", *extra_flags],
        optional=os.environ.get("ZABCHECK_CORE") != "required",
    )


extensions = [
    declare_extension("zabcheck.checker._core", Path("checker/csrc")),
    declare_extension("zabcheck.formats.disk._native", Path("src/zabcheck/formats/disk/csrc")),
    declare_extension("zabcheck.traces.readers.logs._templates", Path("traces/readers/logs/csrc")),
]

# One wheel for each platform, from the oldest supported Python on.
setup(ext_modules=extensions, options={"bdist_wheel": {"py_limited_api": "cp311"}})
