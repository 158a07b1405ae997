# Sourced after common.sh. Installs the system tools and the locked packages.
step "System tools"
missing=()
command -v make >/dev/null || missing+=(make)
command -v gcc >/dev/null || missing+=(gcc libc6-dev)
command -v "$PYTHON" >/dev/null || missing+=(python3)
"$PYTHON" -c 'import ensurepip, venv' 2>/dev/null || missing+=(python3-venv)
"$PYTHON" -c 'import os, sysconfig; os.stat(sysconfig.get_path("include") + "/Python.h")' 2>/dev/null ||
    missing+=(python3-dev)
if [ ${#missing[@]} -gt 0 ]; then
    [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || fail "please install: ${missing[*]}"
    apt-get update -qq
    DEBIAN_FRONTEND=noninteractive apt-get install -qq -y "${missing[@]}"
fi
"$PYTHON" -c 'import sys; sys.exit(sys.version_info < (3, 15))' || fail "$PYTHON is older than Python 3.15"
"$PYTHON" --version
gcc --version | head -n 1
make -s clean

# Tests that need these tools are skipped, and say so, where the tools cannot be installed.
real=/usr/share/java/zookeeper.jar
install_optional_tools() {
    local groups=() group
    { command -v javac && ls $real /usr/share/java/curator-recipes.jar /usr/include/zookeeper/zookeeper.h; } &>/dev/null ||
        groups+=("default-jdk-headless zookeeper libcurator-recipes-java libzookeeper-mt-dev")
    command -v mvn >/dev/null || groups+=(maven)
    command -v chromium >/dev/null || groups+=(chromium)
    command -v firefox-esr >/dev/null || groups+=(firefox-esr)
    [ -x /usr/sbin/sshd ] || groups+=(openssh-server)
    command -v sudo >/dev/null || groups+=(sudo)
    { command -v ip && command -v nft; } >/dev/null || groups+=("iproute2 nftables")
    command -v mpirun >/dev/null || groups+=(openmpi-bin)
    [ ${#groups[@]} -gt 0 ] && [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null || return 0
    apt-get update -qq || true
    for group in "${groups[@]}"; do
        DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends $group || true
    done
}
# apt uses one core, so it runs beside the installation of the packages.
install_optional_tools >"$work/apt.log" 2>&1 &
apt=$!

step "Locked packages"
"$PYTHON" -m venv .venv
for locked in dev oldest-kazoo; do
    .venv/bin/pip download -q --no-deps --require-hashes -r requirements/$locked.txt -d "$work/packages"
done
# From here on pip and make install these, whatever they are asked for, and no others.
export PIP_NO_INDEX=1 PIP_FIND_LINKS="$work/packages"
make .venv/tests

step "Optional tools"
wait $apt
cat "$work/apt.log"
if [ -e $real ] && command -v mvn >/dev/null; then
    make zookeeper-jars
    export ZABCHECK_ZOOKEEPER=required
else
    echo "ci: ZooKeeper or Maven is not there and could not be installed: tests against real servers are skipped"
fi
if command -v chromium >/dev/null; then
    export ZABCHECK_BROWSER=required
else
    echo "ci: Chromium is not there and could not be installed: the tests of pages are skipped"
fi
if command -v firefox-esr >/dev/null; then
    export ZABCHECK_FIREFOX=required
else
    echo "ci: Firefox is not there and could not be installed: the smoke tests of pages in it are skipped"
fi
[ -x /usr/sbin/sshd ] || echo "ci: sshd is not there and could not be installed: the tests of collection over ssh are skipped"
command -v sudo >/dev/null || echo "ci: sudo is not there and could not be installed: the test of collect --sudo is skipped"
if command -v mpirun >/dev/null; then
    export ZABCHECK_MPI=required
else
    echo "ci: Open MPI is not there and could not be installed: the tests of several ranks are skipped"
fi
