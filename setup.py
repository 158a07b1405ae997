"""The C core; everything else about the distribution is in pyproject.toml.

The core is optional: where it cannot be compiled, the installation succeeds and the interpreted engine
does the work.

`ZABCHECK_CFLAGS`  flags added to compiling and linking, for example `-fsanitize=thread`
`ZABCHECK_CORE`    `required` turns a failed compilation into a failed installation
"""

import os
import shlex
from pathlib import Path

from setuptools import Extension, setup

csrc = Path("checker/csrc")
extra_flags = shlex.split(os.environ.get("ZABCHECK_CFLAGS", ""))

core = Extension(
    "zabcheck.checker._core",
    sources=sorted(str(path) for path in csrc.rglob("*.c")),
    include_dirs=[str(csrc)],
    define_macros=[("Py_LIMITED_API", "0x030b0000")],
    py_limited_api=True,
    depends=sorted(str(path) for path in csrc.rglob("*.h")),
    extra_compile_args=["-O3", "-std=c11", "-fvisibility=hidden", "-pthread", *extra_flags],
    extra_link_args=["-pthread", *extra_flags],
    optional=os.environ.get("ZABCHECK_CORE") != "required",
)

# One wheel for each platform, from the oldest supported Python on.
setup(ext_modules=[core], options={"bdist_wheel": {"py_limited_api": "cp311"}})
