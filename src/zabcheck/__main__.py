"""Run the command line with `python -m zabcheck`."""

import os
import sys

# As for the `zabcheck` script, the working directory must not shadow other modules: it can be a directory of data.
if not sys.flags.safe_path and sys.path[:1] == [os.getcwd()]:  # noqa: PTH109 - importing pathlib is not safe yet
    del sys.path[0]

try:
    from zabcheck.cli.main import main
except KeyboardInterrupt:
    sys.stderr.write("zabcheck: interrupted\n")
    raise SystemExit(3) from None

raise SystemExit(main())
