#!/bin/sh
# Collects one ZooKeeper server's files for `zabcheck validate`. Changes nothing on the server.
#
#   sh collect-recording.sh ZOO_CFG LOG_DIR OUT [SECONDS]
#   sh collect-recording.sh --ssh [USER@]HOST ZOO_CFG OUT [LOG_DIR]
#   sh collect-recording.sh --docker CONTAINER ZOO_CFG OUT [LOG_DIR]
#   sh collect-recording.sh --kubectl [NAMESPACE/]POD[:CONTAINER] ZOO_CFG OUT [LOG_DIR]
#
# Copies the configuration without its passwords and comments, the logs and the data directories to OUT/sN, where N is
# the server's id, and saves the result of a `srvr` probe. With SECONDS, first captures the quorum and election ports for
# that long, which requires tcpdump and root. For a remote server, ZOO_CFG and LOG_DIR are paths there, and an empty
# ZOO_CFG is searched for. A container's log is its output, unless LOG_DIR is given.
#
# OUT has no zabcheck-archive.json, so it is read as format 1. A new layout must write that file with a higher version.
#
# `zabcheck collect` runs this script once per member. It takes each warning for something that is missing, and sets
#   COLLECT_SSH_CONFIG  the file for `ssh -F`;
#   COLLECT_PAUSE       to make the script print ZOO_CFG and wait for the end of its input before the probe.
# shellcheck disable=SC2016
set -eu

# These programs run on the server. Everything that comes from a server reaches them only as arguments.

# Arguments: ZOO_CFG, which may be empty. Prints ZOO_CFG, the server's working directory and its log directory.
LOCATE='
found= home= logs=
for file in $(grep -l org.apache.zookeeper.server /proc/[0-9]*/cmdline 2>/dev/null); do
    words=$(tr "\0" "\n" 2>/dev/null <"$file")
    printf "%s\n" "$words" | grep -Eqx "org.apache.zookeeper.server.(quorum.QuorumPeerMain|ZooKeeperServerMain)" || continue
    cwd=$(cd "${file%/*}/cwd" 2>/dev/null && pwd -P)
    path=$(printf "%s\n" "$words" | tail -n 1)
    case $path in /*) ;; *) path=$cwd/$path ;; esac
    [ -f "$path" ] && [ "${1:-$path}" -ef "$path" ] || continue
    [ "${found:-$path}" -ef "$path" ] || { printf "several servers run here, with %s and %s" "$found" "$path" >&2; exit 1; }
    found=$path home=$cwd
    logs=$(printf "%s\n" "$words" | sed -n "s/^-Dzookeeper.log.dir=//p; s/^-Dkafka.logs.dir=//p" | tail -n 1)
    case $logs in /* | "") ;; *) logs=${cwd:+$cwd/$logs} ;; esac
done
found=${1:-$found}
# Packages install a sample for a standalone server, so the configuration of an ensemble takes precedence.
for pattern in "^ *(server[.]|dynamicConfigFile)" dataDir; do
    for path in /conf/zoo.cfg /opt/bitnami/zookeeper/conf/zoo.cfg /etc/zookeeper/conf/zoo.cfg /etc/zookeeper/zoo.cfg \
        /opt/zookeeper/conf/zoo.cfg /opt/*zookeeper*/conf/zoo.cfg /usr/local/*zookeeper*/conf/zoo.cfg \
        /etc/kafka/zookeeper.properties /opt/kafka/config/zookeeper.properties; do
        [ -n "$found" ] || ! grep -Eqs "$pattern" "$path" || found=$path
    done
done
[ -n "$found" ] || { echo "no zoo.cfg is in the usual places" >&2; exit 1; }
case $found in *.properties) usual=kafka ;; *) usual=zookeeper ;; esac
folder=$(dirname -- "$found")
for path in "$folder/../logs" "$folder/logs" /var/log/$usual "$home" "$folder"; do
    [ -d "$logs" ] || ! ls -- "$path" 2>/dev/null | grep -Eq "^(zookeeper.*|server)[.](log|out)" || logs=$path
done
printf "%s\n" "$found" "$home" "${logs:-/var/log/$usual}"'

# Arguments: a directory, and a subdirectory that need not exist. Prints the names of the regular files in the latter.
LIST='
cd -- "$1" || exit
[ -e "$2" ] || exit 0
cd "./$2" && ls >/dev/null || exit
for file in *; do [ ! -f "$file" ] || printf "%s\n" "$file"; done'

# Arguments: host, port and the address to show. Prints srvr.txt. Only a refusal or silence shows that the server is down.
# A TLS port would wait in silence for the fifth byte of a record header, which the newline supplies.
PROBE='
export LC_ALL=C
printf "# srvr %s at %s\n" "$3" "$(date "+%Y-%m-%d %H:%M:%S %z")"
if command -v bash >/dev/null && command -v timeout >/dev/null; then
    response=$(timeout 10 bash -c "exec 3<>\"/dev/tcp/\$1/\$2\" && echo srvr >&3 && cat <&3 2>/dev/null" bash "$1" "$2" 2>&1)
    status=$?
elif command -v nc >/dev/null; then
    response=$(echo srvr | nc -w 10 -- "$1" "$2" 2>/dev/null) status=nc
else
    response= status=none
fi
case $status:$response in
*"Zookeeper version"* | *"not currently serving"* | *"not in the whitelist"*) printf "%s\n" "$response" ;;
1:bash*"Connection refused") echo "# failed: Connection refused" ;;
124: | 143:) echo "# failed: no response within 10 s" ;;
1:bash*) printf "# unknown: %s\n" "$(printf "%s\n" "$response" | sed "s/.*: //; q")" ;;
none:) echo "# unknown: neither bash with timeout nor nc is installed" ;;
nc:) echo "# unknown: nc received no response" ;;
*:) echo "# unknown: the connection was closed without a response" ;;
*) echo "# unknown: the response is not from ZooKeeper, or is encrypted" ;;
esac'

# Prints its argument as one line, without the remarks that kubectl adds to an error.
flatten() {
    printf '%s\n' "$1" | sed '/^Defaulted container /d; /^command terminated with /d' | tr -d '\r' | paste -sd ' ' -
}

warn() {
    printf 'collect-recording: warning: %s\n' "$(flatten "$1")" >&2
}

fail() {
    printf 'collect-recording: error: %s\n' "$(flatten "$1")" >&2
    [ $# -lt 2 ] || echo "hint: $2" >&2
    exit 2
}

clean_up() {
    [ ! -S "$control/ssh" ] || call_ssh -O exit -- "$name" 2>/dev/null || true
    rm -rf "$control" "$staging"
}

call_ssh() {
    [ -z "$control" ] || set -- -o ControlMaster=auto -o ControlPersist=60 -S "$control/ssh" "$@"
    ssh ${COLLECT_SSH_CONFIG:+-F "$COLLECT_SSH_CONFIG"} -C -T -o BatchMode=yes -o LogLevel=ERROR \
        -o ClearAllForwardings=yes -o RemoteCommand=none "$@"
}

call_kubectl() {
    verb=$1
    shift
    kubectl "$verb" ${namespace:+-n "$namespace"} "$name" ${container:+-c "$container"} "$@"
}

# Runs a command in the server's file system and network namespace.
run() {
    case $mode in
    --ssh)
        # The quoted words go to sh on its input, because the login shell may have other rules for quoting.
        for word; do
            printf "'%s' " "$(printf '%s\n' "$word" | sed "s/'/'\\\\''/g")"
        done | call_ssh -- "$name" sh
        ;;
    --docker) docker exec "$name" "$@" ;;
    --kubectl) call_kubectl exec -- "$@" ;;
    *) "$@" ;;
    esac </dev/null
}

# Writes the output of a command to the file $1, completely or not at all. Sets $error.
save() {
    destination=$1
    shift
    error=$("$@" 2>&1 >"$staging/file") && mv "$staging/file" "$destination"
}

# Sets $output and $error.
capture() {
    save "$staging/output" "$@" && output=$(cat "$staging/output")
}

copy_file() {
    save "$2" run cat -- "$1" && return
    # Autopurge or log rotation may delete a file after it was listed.
    [ "$(run sh -c '[ -e "$1" ] || echo deleted' sh "$1" 2>/dev/null)" != deleted ] || return 0
    warn "cannot copy '$1': $error"
    return 1
}

# Copies to $4 the files in the subdirectory $2 of $1 whose names match the regular expression $3, but not $5.
copy_files() {
    if ! capture run sh -c "$LIST" sh "$1" "$2"; then
        warn "cannot read '$1': $error"
        return 1
    fi
    printf '%s\n' "$output" | grep -E "$3" | grep -Ev "/|${5:-/}" | {
        status=0
        while IFS= read -r file; do
            copy_file "$1/$2/$file" "$4/$file" || status=1
        done
        exit $status
    }
}

# Prints the values of the keys that match the regular expression $1.
list_values() {
    printf '%s\n' "$settings" | sed -n "s/[[:space:]]*\$//; s/^[[:space:]]*$1[[:space:]]*[=:][[:space:]]*//p"
}

get_setting() {
    list_values "$1" | tail -n 1
}

# Prints a path from the configuration, where it may be relative to the server's working directory.
get_path() {
    path=$(get_setting "$1")
    case $path in /* | '') printf '%s' "$path" ;; *) printf '%s' "${home:-.}/$path" ;; esac
}

# A comment may hold an earlier password, and a value continues after a backslash.
remove_secrets() {
    LC_ALL=C sed -E -e 's/^[^[:alnum:]]*[#!].*/#/' \
        -e '/^[[:space:]]*[^=:[:space:]]*([Pp][Aa][Ss][Ss][Ww]|[Ss][Ee][Cc][Rr][Ee][Tt]|superDigest|jaas\.config)/!b' \
        -e :join -e '/\\[[:cntrl:]]?$/{' -e '$!N' -e 's/\\[[:cntrl:]]?\n//' -e 't join' -e '}' \
        -e 's/^([[:space:]]*[^=:[:space:]]*).*/\1=REMOVED/'
}

print_docker_log() {
    docker logs "$name" 2>&1
}

save_container_log() {
    if [ "$mode" = --docker ]; then
        save "$target/zookeeper.log" print_docker_log
        return
    fi
    # The previous container's log is named like a rotated file. In a crash loop, both logs may be the same.
    save "$target/zookeeper.log.1" call_kubectl logs --previous || true
    save "$target/zookeeper.log" call_kubectl logs || return
    ! cmp -s "$target/zookeeper.log" "$target/zookeeper.log.1" || rm "$target/zookeeper.log.1"
}

query_pod() {
    kubectl get ${namespace:+-n "$namespace"} pod "$name" -o "jsonpath=$1"
}

# Prints the state of the container if the engine reports that it does not run.
find_stopped_state() {
    case $mode in
    --docker) docker inspect --type container -f '{{.State.Status}}' "$name" | grep -Ex 'created|restarting|paused|exited|dead' ;;
    --kubectl)
        default='{.metadata.annotations.kubectl\.kubernetes\.io/default-container} {.spec.containers[0].name}'
        selected=${container:-$(query_pod "$default" | sed 's/^ //; s/ .*//')}
        state="{.status.containerStatuses[?(@.name==\"$selected\")].state"
        query_pod "$state.waiting.reason}$state.terminated.reason}" | grep -Ex '[[:alnum:]]+'
        ;;
    *) false ;;
    esac 2>/dev/null
}

# Writes srvr.txt for a probe that was not made, for the reason $1. Containers usually log in UTC.
save_missing_probe() {
    if state=$(find_stopped_state); then
        result="failed: the container is not running ($state)"
    else
        result="unknown: $(flatten "$1")"
    fi
    printf '# srvr at %s\n# %s\n' "$(date -u '+%Y-%m-%d %H:%M:%S %z')" "$result" >"$target/srvr.txt"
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
    host=$(get_setting clientPortAddress) port=$(get_setting clientPort) secure_port=$(get_setting secureClientPort)
    # The first line is the active one; a later one is from the proposed configuration.
    address=$(list_values "server\\.$number" | sed -n '1s/^[^;]*;[[:space:]]*//p' | cut -d ';' -f 1)
    if [ -n "$address" ]; then
        port=${address##*:}
        [ "$address" = "$port" ] || host=${address%:*}
    fi
    [ -n "$port$secure_port" ] || return 0
    host=$(printf '%s' "$host" | tr -d '[]')
    case $host in
    '' | 0.0.0.0) host=127.0.0.1 ;;
    :: | 0:0:0:0:0:0:0:0) host=::1 ;;
    esac
    case $host in *:*) address=[$host]:$port ;; *) address=$host:$port ;; esac
    if [ "${port:-0}" = 0 ] || [ "$port" = "$secure_port" ]; then
        save_missing_probe "the server has no plaintext client port"
    else
        save "$target/srvr.txt" run sh -c "$PROBE" sh "$host" "$port" "$address" || save_missing_probe "$error"
    fi
    # A failed probe is evidence, not a gap in it.
    sed -n 's/^# failed:/collect-recording: note: no response to srvr:/p' "$target/srvr.txt" >&2
    sed -n 's/^# unknown:/collect-recording: warning: cannot probe the server:/p' "$target/srvr.txt" >&2
}

# Sets $target. A standalone server needs no id, and a digit in its directory's name would be taken for one.
create_target() {
    target=$out/s$number
    if [ -z "$number" ]; then
        target=$out/no-id
        while [ -e "$target" ]; do target=$target-again; done
    fi
    mkdir -p "$target"
}

# Names the directory of a remote server without a readable myid after the id in its log.
finish() {
    if [ -z "$number" ] && [ "$mode" != local ]; then
        number=$(sed -n 's/.*myid[:=]\([0-9]\{1,19\}\).*/\1/p' "$target"/*.log* "$target"/*.out 2>/dev/null | head -n 1)
        if [ -n "$number" ] && [ ! -e "$out/s$number/myid" ]; then
            unnamed=$target
            create_target
            cp -R "$unnamed/." "$target"
            rm -r "$unnamed"
        fi
    fi
    printf 'collect-recording: wrote %s\n' "$target"
    exit
}

# Ends a collection without the configuration. A stopped container cannot run commands, but its log shows why it stopped.
give_up() {
    case $mode in --docker | --kubectl) ;; *) fail "$@" ;; esac
    create_target
    if ! save_container_log && [ ! -e "$target/zookeeper.log.1" ]; then
        rmdir "$target"
        fail "$@"
    fi
    save_missing_probe "$1"
    warn "saved only the log: $1"
    finish
}

mode=local seconds=0 namespace='' container='' control='' staging='' home='' number=''
case ${1:-} in
--ssh | --docker | --kubectl)
    [ $# -eq 4 ] || [ $# -eq 5 ] || fail "wrong number of arguments" "run sh collect-recording.sh $1 NAME ZOO_CFG OUT"
    mode=$1 name=$2 configuration=$3 out=$4 logs=${5:-}
    case $mode$name in --kubectl*/*) namespace=${name%%/*} name=${name#*/} ;; esac
    case $mode$name in --kubectl*:*) container=${name#*:} name=${name%%:*} ;; esac
    case $name in -* | '') fail "'$2' is not a valid name" ;; esac
    ;;
*)
    [ $# -ge 3 ] || fail "missing arguments" "run sh collect-recording.sh ZOO_CFG LOG_DIR OUT [SECONDS]"
    configuration=$1 logs=$2 out=$3 seconds=${4:-0}
    [ -r "$configuration" ] || fail "cannot read '$configuration'"
    [ -d "$logs" ] || fail "'$logs' is not a directory"
    case $seconds in *[!0-9]*) fail "SECONDS must be a whole number, not '$seconds'" ;; esac
    ;;
esac

trap clean_up EXIT
trap 'exit 2' HUP INT TERM
mkdir -p "$out"
staging=$(mktemp -d "$out/.staging.XXXXXX")

if [ "$mode" = --ssh ]; then
    # All commands share one connection: the user's, if that is configured. A socket's path must be short.
    call_ssh -G -- "$name" 2>/dev/null | grep -q '^controlpath ' || control=$(mktemp -d /tmp/collect.XXXXXX)
    capture run true || fail "$error" "check that \`ssh $name true\` works without a prompt"
    [ -z "$output" ] || fail "the login shell prints text, which would corrupt the copies"
fi
if [ "$mode" != local ]; then
    capture run sh -c "$LOCATE" sh "$configuration" || give_up "$error" "give the path of zoo.cfg"
    { read -r configuration && read -r home && read -r found_logs; } <"$staging/output" || give_up "cannot find zoo.cfg"
    [ "$mode" != --ssh ] || logs=${logs:-$found_logs}
fi
capture run cat -- "$configuration" || give_up "cannot read '$configuration': $error"
settings=$output
[ -n "$(get_setting dataDir)" ] || give_up "'$configuration' does not set dataDir"
if [ "$mode" != local ] && [ -z "$home" ]; then
    # The server does not run, or belongs to another user.
    for home in . "$(dirname -- "$configuration")/.." "$(dirname -- "$configuration")"; do
        ! run test -d "$(get_path dataDir)" 2>/dev/null || break
    done
fi
data=$(get_path dataDir) data_log=$(get_path dataLogDir) dynamic=$(get_path dynamicConfigFile)
[ "$mode" != local ] || [ -d "$data" ] ||
    fail "'$data' is not a directory" "if dataDir is relative, run the script in the server's working directory"
number=$(run cat "$data/myid" 2>/dev/null | tr -dc 0-9 | cut -c 1-19)
create_target
if [ -n "$number" ]; then
    echo "$number" >"$target/myid"
else
    [ -z "$dynamic$(list_values 'server\.[0-9]*')" ] || warn "cannot read '$data/myid'"
fi

printf '%s\n' "$settings" | remove_secrets >"$target/zoo.cfg"
if [ -n "$dynamic" ]; then
    if capture run cat "$dynamic"; then
        printf '%s\n' "$output" | remove_secrets >"$target/${dynamic##*/}"
        settings=$(printf '%s\n' "$settings" "$output")
    else
        warn "cannot copy '$dynamic': $error"
    fi
fi
# This file exists while a reconfiguration is pending.
if save "$target/zoo.cfg.dynamic.next" run cat -- "$configuration.dynamic.next"; then
    settings=$(printf '%s\n' "$settings" && cat "$target/zoo.cfg.dynamic.next")
fi

[ "$seconds" -eq 0 ] || capture_traffic
if [ -n "${COLLECT_PAUSE:-}" ]; then
    printf 'collect-recording: read %s\n' "$configuration"
    cat >/dev/null
fi
save_srvr

# The server may write during the copy. Copying transaction logs first and epoch files last ensures that no copied
# record is newer than the copied epoch files. An incomplete copy would look like lost data, so it is discarded.
mkdir "$staging/version-2"
if copy_files "${data_log:-$data}" version-2 '^log\.' "$staging/version-2" &&
    copy_files "$data" version-2 '^snapshot\.' "$staging/version-2" &&
    copy_files "$data" version-2 '^(acceptedEpoch|currentEpoch|currentEpoch\.tmp|updatingEpoch)$' "$staging/version-2"; then
    mkdir -p "$target/version-2"
    for file in "$staging"/version-2/*; do [ ! -f "$file" ] || mv "$file" "$target/version-2/"; done
else
    warn "the data directory is left out"
fi

if [ -z "$logs" ]; then
    save_container_log || warn "cannot read the log of '$name': $error"
elif [ "$mode" = local ]; then
    copy_files "$logs" . . "$target" '\.(cfg|properties)$|^(myid|srvr\.txt)$' || true
# A directory that was searched for may also hold heap dumps, key stores and the logs of a Kafka broker.
elif copy_files "$logs" . '\.(log|out)([._-].*)?$' "$target" 'gc\.log|^(controller|state-change|log-cleaner|kafka)'; then
    ls "$target" | grep -Eq '\.(log|out)' || warn "no log is in '$logs'; give the log directory"
fi
finish
