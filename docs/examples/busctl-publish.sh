#!/bin/sh
# SPDX-License-Identifier: LGPL-2.1-or-later
# Publishes two events. An a{sv} is the number of entries, then the key, type and value of each.
# Do not use --expect-reply=no: it hides errors, and is refused where the caller might be in a sandbox.
set -e
busctl --user call org.headway.Headway1 /org/headway/Headway1 org.headway.Headway1.Manager GetBus s news
publish="busctl --user call org.headway.Headway1 /org/headway/Headway1/bus/news org.headway.Headway1.Bus Publish ssa{sv}"
$publish weather.wind '{"knots": 17}' 0
$publish weather.report '"calm"' 2 type s report meta s '{"station": 7}'
