#!/usr/bin/env bash
# Times a council of four whose last member is behind a throttled line. README.md has the method.
set -euo pipefail
export PATH=$PATH:/usr/sbin:/sbin LC_ALL=C no_proxy='*' NO_PROXY='*'

# Runs a command on a member's side of the line.
beside() {
    if (($1 == 4)); then nsenter --target "$far" --net "${@:2}"; else "${@:2}"; fi
}

get() { beside "$1" curl --silent --fail "http://127.0.0.1:810$1$2"; }
metric() { get "$1" /metrics | awk -v name="jurat_$2" '$1 == name { print $2 }'; }
wait_until() { until "$@" >/dev/null; do sleep 0.25; done; }
has_log_size() { [[ $(metric "$1" log_size) -ge $2 ]]; }
carried_bytes() { tc -s qdisc show dev near | awk '$1 == "Sent" { print $2 }'; }
peer_address() { echo "192.0.2.$(($1 == 4 ? 2 : 1)):820$1"; }
throttle() { beside "$1" tc qdisc add dev "$2" root tbf rate "${3}kbit" burst 16kb latency 200ms; }
attest() { "$jurat" attest -r files --key bench.key --node http://127.0.0.1:8102 >/dev/null; }

lay_line() {
    read -r far < <(unshare --net sh -c 'echo $$; exec sleep infinity')
    ip link add name near type veth peer name far netns "$far"
    printf '%s\n' 'link set lo up' 'address add 192.0.2.1/24 dev near' 'link set near up' | ip -batch -
    printf '%s\n' 'link set lo up' 'address add 192.0.2.2/24 dev far' 'link set far up' | beside 4 ip -batch -
}

start() {
    local other flags=(--http-listen "127.0.0.1:810$1" --peer-listen "$(peer_address "$1")")
    for other in 1 2 3 4; do
        ((other == $1)) || flags+=(--peer-address "node-$other=$(peer_address $other)")
    done
    # shellcheck disable=SC2016 # The inner shell records its own id, which becomes the node's.
    beside "$1" sh -c 'echo $$ >"$0"; exec "$@"' "$1.pid" "$jurat" run "council/node-$1" "${flags[@]}" 2>>"$1.log" &
    nodes[$1]=$!
}

stop() {
    kill "$(<"$1.pid")"
    wait "${nodes[$1]}"
}

prepare() {
    local member
    mkdir files
    seq "$1" | split --lines 1 --suffix-length 6 - files/
    "$jurat" keygen --name bench/files -o bench.key
    "$jurat" council new council

    lay_line
    for member in 1 2 3 4; do start $member; done
    for member in 1 2 3 4; do wait_until get $member /readyz; done
}

measure() {
    local kind=$1 entries=$2 kbit=$3 began ended size
    prepare "$entries" >/dev/null
    throttle 1 near "$kbit"

    if [[ $kind == catch-up ]]; then
        stop 4
        attest
        size=$(metric 2 log_size)
        began=$EPOCHREALTIME
        start 4
        wait_until has_log_size 4 "$size"
    else
        throttle 4 far "$kbit"
        stop 3
        began=$EPOCHREALTIME
        # The command gives up after half a minute, but the council keeps the entries.
        wait_until attest
    fi
    ended=$EPOCHREALTIME

    # All entries have one length, and a bundle holds 256.
    local bytes=$(($(get 2 /tile/entries/000 | wc -c) * entries / 256))
    echo "$* $began $ended $bytes $(carried_bytes) $(metric 2 view)" | awk '{
        seconds = $5 - $4; limit = $6 * 8 / ($3 * 1000)
        printf "| %s | %d | %d kbit/s | %.1f s | %.1f s | %.1f | %.1f | %d |\n", $1, $2, $3, seconds, limit, seconds / limit, $7 / $6, $8
    }'
}

# Starts a row in new namespaces. The kernel removes their processes and devices when the row ends.
start_row() {
    local dir=$work/$1-$2-$3
    mkdir "$dir"
    unshare --map-root-user --net --pid --mount-proc --kill-child --wd "$dir" \
        timeout 300 bash -euo pipefail -c "$(declare -f); measure $*" 2>"$dir/script.log" &
    rows[$!]=$dir
}

finish_rows() {
    local pid
    for pid in "${!rows[@]}"; do
        if ! wait "$pid"; then
            echo "${rows[pid]##*/} failed, or took more than five minutes" >&2
            tail -n 4 "${rows[pid]}"/*.log >&2
            status=1
        fi
        unset 'rows[pid]'
    done
}

clean_up() {
    # unshare ignores gentler signals.
    { kill -KILL "${!rows[@]}" && wait && sleep 1; } 2>/dev/null || true
    rm -rf "$work"
}

if [[ ! -x ${1-} || ! ${*:2} =~ ^((catch-up|burst)\ [0-9]+\ [0-9]+)?$ || ${3-256} -lt 256 ]]; then
    echo "usage: $0 PROGRAM [catch-up|burst ENTRIES KBIT_PER_SECOND], with at least 256 entries" >&2
    exit 2
fi
hash curl ip nsenter tc unshare
jurat=$(realpath "$1")
export jurat
work=$(mktemp -d)
rows=()
status=0
trap clean_up EXIT

echo '| what | entries | line | time | limit | ratio | copies | view changes |'
echo '|---|--:|--:|--:|--:|--:|--:|--:|'
if (($# > 1)); then
    start_row "${@:2}"
else
    # Filling this log takes enough processor time to disturb other rows.
    start_row catch-up 30000 8000
    finish_rows
    start_row catch-up 6000 2000
    start_row catch-up 6000 1000
    start_row burst 2048 1000
    start_row burst 500 512
fi
finish_rows
exit $status
