# SPDX-License-Identifier: LGPL-2.1-or-later
"""health-probe.py PORT: requests /health every millisecond until its input ends, and prints the
slowest reply in ms.

It prints an empty line once it is connected. It is a process of its own, so that the load cannot
delay it by holding Python's lock.
"""
import http.client
import select
import sys
import time


def time_request(connection):
    began = time.monotonic()
    connection.request("GET", "/health")
    connection.getresponse().read()
    return time.monotonic() - began


def main():
    connection = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=60)
    time_request(connection)
    print(flush=True)
    slowest = 0
    while not select.select([sys.stdin], [], [], 0.001)[0]:
        slowest = max(slowest, time_request(connection))
    print(slowest * 1000)


if __name__ == "__main__":
    main()
