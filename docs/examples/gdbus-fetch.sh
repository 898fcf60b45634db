#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# gdbus-fetch [ID]: prints the events after that id, and waits for more
# Each call opens its own connection, with which a subscription would end, so this uses Fetch.
# The arguments have their types, or gdbus would guess int32 once the object is gone.
read_epoch() {
    gdbus call --session --dest org.headway.Headway1 --object-path /org/headway/Headway1/bus/news \
        --method org.freedesktop.DBus.Properties.Get org.headway.Headway1.Bus Epoch 2> /dev/null | grep -o '<.*>'
}

id=${1:-0}
epoch=
while :; do
    # With the epoch of the id, headwayd can tell whether the bus has lost its history.
    epoch=${epoch:-$(read_epoch)}
    option=${epoch:+", 'epoch': $epoch"}
    if ! reply=$(gdbus call --session --dest org.headway.Headway1 --object-path /org/headway/Headway1/bus/news \
        --method org.headway.Headway1.Bus.Fetch "uint64 $id" "uint32 1" \
        "{'timeout-ms': <20000>, 'patterns': <['weather.*']>$option}" 2>&1); then
        printf '%s\n' "$reply" >&2
        case $reply in *Headway1.Error.NoSuchBus:*|*Headway1.Error.Closed:*) exit ;; esac
        sleep 1
        continue
    fi
    epoch=$(read_epoch || echo "$epoch")
    case $reply in
        '([(uint64 0, '*)
            # A notice: events are missing here, or nothing has matched for a while.
            printf '%s\n' "$reply" >&2
            id=$(printf '%s\n' "$reply" | sed -n "s/.*'resume-id': <uint64 \([0-9]*\)>.*/\1/p")
            id=${id:-0} ;;
        '([(uint64 '*)
            id=${reply#'([(uint64 '}
            id=${id%%,*}
            case $reply in "([(uint64 $id, 'session_closed', 'session_closed', ''"*) exit ;; esac
            printf '%s\n' "$reply" ;;
    esac
done
