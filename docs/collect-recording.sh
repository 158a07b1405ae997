#!/bin/sh
# Collects one ZooKeeper server's files for `zabcheck validate`. Changes nothing on the server.
#
#   sh collect-recording.sh ZOO_CFG LOG_DIR OUT [SECONDS]
#   sh collect-recording.sh --docker CONTAINER ZOO_CFG OUT
#   sh collect-recording.sh --kubectl [NAMESPACE/]POD[:CONTAINER] ZOO_CFG OUT
#
# Copies the configuration, logs and data directories to OUT/sN, where N is the server's id, and saves the server's
# response to `srvr`. With SECONDS, first captures the quorum and election ports for that long, which requires tcpdump
# and root. For a container, ZOO_CFG is a path in the container, and the log is the container's output.
set -eu

warn() {
    echo "collect-recording: warning: $1" >&2
}

fail() {
    echo "collect-recording: error: $1" >&2
    [ $# -lt 2 ] || echo "hint: $2" >&2
    exit 2
}

call_kubectl() {
    verb=$1
    shift
    kubectl "$verb" ${namespace:+-n "$namespace"} "$name" ${container:+-c "$container"} "$@"
}

# Runs a command in the server's file system and network namespace.
run() {
    case $mode in
    --docker) docker exec "$name" "$@" ;;
    --kubectl) call_kubectl exec -- "$@" ;;
    *) "$@" ;;
    esac
}

# Failure is not fatal: autopurge may delete a file after it was listed.
copy_file() {
    if [ "$mode" = local ]; then cp -p "$1" "$2"; else run cat "$1" >"$2"; fi && return
    rm -f "$2"
    warn "cannot copy '$1'"
}

# Copies the files in directory $1 whose names match the regular expression $2.
copy_data_files() {
    run ls "$1/version-2" 2>/dev/null | grep -E "$2" | while read -r file; do
        copy_file "$1/version-2/$file" "$target/version-2/$file" </dev/null
    done
}

# Prints the values of the keys that match the regular expression $1.
list_values() {
    printf '%s\n' "$settings" | sed -n "s/[[:space:]]*\$//; s/^[[:space:]]*$1[[:space:]]*[=:][[:space:]]*//p"
}

get_setting() {
    list_values "$1" | tail -n 1
}

save_container_log() {
    if [ "$mode" = --docker ]; then
        docker logs "$name" >"$1/zookeeper.log" 2>&1
        return
    fi
    call_kubectl logs >"$1/zookeeper.log" || return
    # The previous container's log is named like a rotated file. In a crash loop, both logs may be the same.
    if ! call_kubectl logs --previous >"$1/zookeeper.log.1" 2>/dev/null || cmp -s "$1/zookeeper.log" "$1/zookeeper.log.1"; then
        rm "$1/zookeeper.log.1"
    fi
}

# A stopped container cannot run commands, but its log shows why it stopped.
save_only_container_log() {
    mkdir -p "$out"
    staging=$(mktemp -d "$out/no-id.XXXXXX")
    if ! save_container_log "$staging"; then
        rm -r "$staging"
        fail "cannot read the files or the log of '$name'"
    fi
    number=$(sed -n 's/.*myid[:=]\([0-9][0-9]*\).*/\1/p' "$staging"/zookeeper.log* | head -n 1)
    target=$staging
    if [ -n "$number" ]; then
        target=$out/s$number
        mkdir -p "$target"
        mv "$staging"/* "$target/"
        rmdir "$staging"
    fi
    warn "cannot read '$configuration' in '$name'; saved only the log"
}

# A server line is HOST:PORT:PORT[|HOST:PORT:PORT...][:ROLE][;CLIENT_ADDRESS], with IPv6 hosts in brackets.
capture_traffic() {
    filter=$(list_values 'server\.[0-9]*' | sed 's/;.*//; s/\[[^]]*\]//g' | tr '|' '\n' | cut -d : -f 2,3 | tr : '\n' |
        grep -x '[0-9][0-9]*' | sort -un | sed 's/^/tcp port /' | paste -sd '|' - | sed 's/|/ or /g')
    if [ -z "$filter" ]; then
        warn "the configuration has no server.N lines; skipping the capture"
    elif timeout "$seconds" tcpdump -i any -s 0 -U -w "$target/peer-traffic.pcap" "$filter" || [ $? -eq 124 ]; then
        return
    else
        warn "tcpdump failed; continuing without a capture"
    fi
}

save_srvr() {
    host=$(get_setting clientPortAddress) port=$(get_setting clientPort)
    # The first line is the active one; a later one is from the proposed configuration.
    address=$(list_values "server\\.$number" | sed -n '1s/.*;//p')
    if [ -n "$address" ]; then
        port=${address##*:}
        [ "$address" = "$port" ] || host=${address%:*}
    fi
    [ -n "$port" ] || return 0
    host=$(printf '%s' "$host" | tr -d '[]')
    case $host in
    '' | 0.0.0.0) host=127.0.0.1 ;;
    :: | 0:0:0:0:0:0:0:0) host=::1 ;;
    esac
    # zkServer.sh needs bash, so bash is more often present than nc.
    # shellcheck disable=SC2016
    run timeout 10 bash -c 'exec 3<>"/dev/tcp/$0/$1" && printf srvr >&3 && cat <&3' "$host" "$port" >"$target/srvr.txt" 2>/dev/null ||
        run sh -c 'printf srvr | nc -w 10 "$0" "$1"' "$host" "$port" >"$target/srvr.txt" 2>/dev/null || true
    if [ ! -s "$target/srvr.txt" ]; then
        rm "$target/srvr.txt"
        warn "no response to srvr on $host port $port"
    fi
}

mode=local seconds=0 namespace='' container=''
case ${1:-} in
--docker | --kubectl)
    [ $# -eq 4 ] || fail "wrong number of arguments" "run sh collect-recording.sh $1 NAME ZOO_CFG OUT"
    mode=$1 name=$2 configuration=$3 out=$4
    case $mode$name in --kubectl*/*) namespace=${name%%/*} name=${name#*/} ;; esac
    case $mode$name in --kubectl*:*) container=${name#*:} name=${name%%:*} ;; esac
    ;;
*)
    [ $# -ge 3 ] || fail "missing arguments" "run sh collect-recording.sh ZOO_CFG LOG_DIR OUT [SECONDS]"
    configuration=$1 logs=$2 out=$3 seconds=${4:-0}
    [ -r "$configuration" ] || fail "cannot read '$configuration'"
    [ -d "$logs" ] || fail "'$logs' is not a directory"
    case $seconds in *[!0-9]*) fail "SECONDS must be a whole number, not '$seconds'" ;; esac
    ;;
esac

if ! settings=$(run cat "$configuration"); then
    [ "$mode" != local ] || fail "cannot read '$configuration'"
    save_only_container_log
    echo "collect-recording: wrote $target"
    exit
fi

data=$(get_setting dataDir) data_log=$(get_setting dataLogDir) dynamic=$(get_setting dynamicConfigFile)
[ -n "$data" ] || fail "'$configuration' does not set dataDir"
run test -d "$data" || fail "'$data' is not a directory" "if dataDir is relative, run the script in the server's working directory"
number=$(run cat "$data/myid" 2>/dev/null | tr -dc 0-9)
mkdir -p "$out"
if [ -n "$number" ]; then
    target=$out/s$number
    mkdir -p "$target"
    echo "$number" >"$target/myid"
else
    # A standalone server needs no id.
    target=$(mktemp -d "$out/no-id.XXXXXX")
    [ -z "$dynamic$(list_values 'server\.[0-9]*')" ] || warn "cannot read '$data/myid'"
fi

copy_file "$configuration" "$target/zoo.cfg"
if [ -n "$dynamic" ]; then
    copy_file "$dynamic" "$target/${dynamic##*/}"
    settings=$(printf '%s\n' "$settings" && cat "$target/${dynamic##*/}" 2>/dev/null) || true
fi
# This file exists while a reconfiguration is pending.
if run test -f "$configuration.dynamic.next" 2>/dev/null; then
    copy_file "$configuration.dynamic.next" "$target/zoo.cfg.dynamic.next"
    settings=$(printf '%s\n' "$settings" && cat "$target/zoo.cfg.dynamic.next" 2>/dev/null) || true
fi

[ "$seconds" -eq 0 ] || capture_traffic
save_srvr

# The server may write during the copy. Copying transaction logs first and epoch files last ensures that no copied
# record is newer than the copied epoch files.
mkdir -p "$target/version-2"
copy_data_files "${data_log:-$data}" '^log\.'
copy_data_files "$data" '^snapshot\.'
copy_data_files "$data" '^(acceptedEpoch|currentEpoch|updatingEpoch)$'

if [ "$mode" = local ]; then
    for file in "$logs"/*; do
        [ ! -f "$file" ] || copy_file "$file" "$target/${file##*/}"
    done
else
    save_container_log "$target" || warn "cannot read the log of '$name'"
fi
echo "collect-recording: wrote $target"
