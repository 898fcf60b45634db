#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# busctl-fetch [ID]: prints the events after that id, and waits for more
# Needs jq. A loop over Fetch can miss session_closed, and then gets NoSuchBus.
read_epoch() {
    busctl --user --json=short get-property org.headway.Headway1 /org/headway/Headway1/bus/news \
        org.headway.Headway1.Bus Epoch 2> /dev/null | jq -er .data
}

id=${1:-0}
epoch=
while :; do
    # With the epoch of the id, headwayd can tell whether the bus has lost its history.
    epoch=${epoch:-$(read_epoch)}
    if [ -n "$epoch" ]; then set -- 3 epoch s "$epoch"; else set -- 2; fi
    if ! reply=$(busctl --user --json=short call org.headway.Headway1 /org/headway/Headway1/bus/news \
        org.headway.Headway1.Bus Fetch 'tua{sv}' "$id" 100 "$@" timeout-ms u 20000 patterns as 1 'weather.*' 2>&1); then
        printf '%s\n' "$reply" >&2
        case $reply in *'no bus "news"'|*'bus "news" is closed') exit ;; esac
        sleep 1
        continue
    fi
    epoch=$(read_epoch || echo "$epoch")
    printf '%s\n' "$reply" | jq -r '.data[0][] | select(.[0] == 0) | "\(.[2]) \(.[5])"' >&2
    events='.data[0][] | select(.[2] != "session_closed")'
    printf '%s\n' "$reply" | jq -r "$events | select(.[0] > 0) | \"\\(.[0]) \\(.[1]) \\(.[5])\""
    printf '%s\n' "$reply" | jq -e 'any(.data[0][]; .[2] == "session_closed")' > /dev/null && exit
    id=$(printf '%s\n' "$reply" | jq --argjson id "$id" '(.data[0][-1] | .[6]["resume-id"].data // .[0]) // $id')
done
