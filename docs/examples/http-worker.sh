#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# A worker with curl and jq, which runs ./send-mail.sh for each job of the group "mail" of the bus "jobs".
# It waits while headwayd is away, extends its lease every second, and stops a job that is cancelled, has
# lost its lease or has outlived the worker. It needs a URL in HEADWAY_ADDRESS, and a token in HEADWAY_TOKEN.
post() {
    while :; do
        reply=$(echo "Authorization: Bearer $HEADWAY_TOKEN" |
            curl -sS -m 25 -H @- -w '%{http_code}' -d "$2" "$HEADWAY_ADDRESS/bus/jobs/groups/mail/$1") || reply=000
        case $reply in
            *2??) printf %s "${reply%???}"; return ;;
            *000 | *429 | *50[234]) sleep 1 ;;
            *'"code":"'*) break ;;
            # A 404 that is not from headwayd is an outage behind a proxy, or a wrong address.
            *404) [ -n "$was_reached" ] || break; sleep 1 ;;
            *) break ;;
        esac
    done
    echo "$reply" >&2
    return 1
}

# The first request does not wait for a job, so that it proves the address at once.
was_reached='' options='{"waitMs": 0}'
while taken=$(post take "$options"); do
    was_reached=yes options='{}'
    receipts=$(printf %s "$taken" | jq -c 'select(.jobs != []) | {receipts: [.jobs[].receipt]}')
    [ -n "$receipts" ] || continue
    printf %s "$taken" | jq -c '.jobs[0].event.data' | setsid ./send-mail.sh &
    job=$!
    (
        trap '' HUP
        while sleep 1 && kill -0 $$ && [ "$(post extend "$receipts" | jq '.cancelled + .expired')" = '[]' ]; do :; done
        kill -s TERM -- -$job
    ) &
    heartbeat=$!
    if wait $job; then outcome=ack; else outcome=nack; fi
    kill $heartbeat 2>&- || :
    post $outcome "$receipts"
done
exit 1
