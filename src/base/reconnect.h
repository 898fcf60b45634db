/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

/* A private agreement between the command and libheadway (decision 218). If the GDBusConnection of
 * a client has object data with this key, the client replaces the connection once it has closed.
 * Until that succeeds, calls fail with HEADWAY_ERROR_UNAVAILABLE, so workers keep their jobs.
 *
 * The value is an interned string: the path of a file with a D-Bus address to try after the
 * client's own, or "" for none. */
#define HW_RECONNECT_KEY "headway-reconnect"
