# Sourced by the scripts in this directory.
PYTHON=${PYTHON:-python3}
export PYTHON PIP_DISABLE_PIP_VERSION_CHECK=1
unset PYTHONDONTWRITEBYTECODE  # see the Makefile
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

step() { printf '\n=== %s (%d s so far)\n' "$*" "$SECONDS"; }
fail() { echo "ci: $*" >&2; exit 1; }
