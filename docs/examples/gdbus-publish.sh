#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# Publishes two events. gdbus first tries to parse each argument as GVariant text, so a JSON
# string needs escaped quotes.
set -e
headway="gdbus call --session --dest org.headway.Headway1"
$headway --object-path /org/headway/Headway1 --method org.headway.Headway1.Manager.GetBus news
news="$headway --object-path /org/headway/Headway1/bus/news"
$news --method org.headway.Headway1.Bus.Publish weather.wind '{"knots": 17}' '{}'
$news --method org.headway.Headway1.Bus.Publish weather.report '"\"calm\""' "{'type': <'report'>, 'meta': <'{\"station\": 7}'>}"
