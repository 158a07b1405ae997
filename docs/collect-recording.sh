#!/bin/sh
# Collects one ZooKeeper server's files for `zabcheck validate`. Only reads them, and never contacts the server.
#
#   sh collect-recording.sh ZOO_CFG LOG_DIR OUT [SECONDS]
#
# Copies the configuration, logs and data directories to OUT/sN, where N is the server's id.
# With SECONDS, first captures the quorum and election ports for that long, which requires tcpdump and root.
set -eu

fail() {
    echo "collect-recording: error: $1" >&2
    [ $# -lt 2 ] || echo "hint: $2" >&2
    exit 2
}

[ $# -ge 3 ] || fail "missing arguments" "run sh collect-recording.sh ZOO_CFG LOG_DIR OUT [SECONDS]"
configuration=$1 logs=$2 out=$3 seconds=${4:-0}
[ -r "$configuration" ] || fail "cannot read '$configuration'"
[ -d "$logs" ] || fail "'$logs' is not a directory"

setting() {
    sed -n "s/^[[:space:]]*$1[[:space:]]*=[[:space:]]*//p" "$configuration" | tail -n 1
}

data=$(setting dataDir)
[ -n "$data" ] || fail "'$configuration' does not set dataDir"
data_log=$(setting dataLogDir)
[ -r "$data/myid" ] || fail "cannot read '$data/myid'" "if dataDir is relative, run the script in the server's working directory"
number=$(tr -dc 0-9 <"$data/myid")
target=$out/s$number
mkdir -p "$target"

if [ "$seconds" -gt 0 ]; then
    ports=$(sed -n 's/^[[:space:]]*server\.[0-9]*[[:space:]]*=[^:]*:\([0-9]*\):\([0-9]*\).*/\1 \2/p' "$configuration")
    filter=$(printf '%s\n' "$ports" | tr ' ' '\n' | sort -un | sed 's/^/tcp port /' | paste -sd '|' - | sed 's/|/ or /g')
    timeout "$seconds" tcpdump -i any -s 0 -U -w "$target/peer-traffic.pcap" "$filter" || [ $? -eq 124 ]
fi

cp "$configuration" "$target/zoo.cfg"
dynamic=$(setting dynamicConfigFile)
if [ -n "$dynamic" ] && [ -r "$dynamic" ]; then
    cp "$dynamic" "$target/"
fi
cp "$data/myid" "$target/myid"

# The server may write during the copy. Copying transaction logs first and epoch files last ensures that no copied
# record is newer than the copied epoch files.
mkdir -p "$target/version-2"
for file in "${data_log:-$data}"/version-2/log.*; do
    [ -e "$file" ] && cp -p "$file" "$target/version-2/"
done
for file in "$data"/version-2/snapshot.*; do
    [ -e "$file" ] && cp -p "$file" "$target/version-2/"
done
for file in acceptedEpoch currentEpoch; do
    [ -e "$data/version-2/$file" ] && cp -p "$data/version-2/$file" "$target/version-2/"
done
for file in "$logs"/*; do
    [ -f "$file" ] && cp -p "$file" "$target/"
done
echo "collect-recording: wrote $target"
