#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""headwayd with a listen address that the machine does not have yet, in a network of its own."""

import os
import subprocess
import unittest

from daemon_harness import Case, main
from support import needs

needs_ipv6 = unittest.skipUnless(os.path.exists("/proc/net/if_inet6"), "only with IPv6")


@needs("curl", "ip", "nsenter", "mount namespace")
class LateAddressTest(Case):
    def setUp(self):
        super().setUp()
        command = ["unshare", "--net", "sh", "-ec", "ip link set lo up; echo; exec cat"]
        holder = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.assertEqual(self.enterContext(holder).stdout.readline(), b"\n")
        self.network = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]

    def inside(self, *command):
        return subprocess.check_output([*self.network, *command], text=True)

    def listen(self, host, *options, log="log"):
        address = f"--http-address=plain://{host}:8787"
        return self.start(address, *options, wrapper=self.network, env={"G_DEBUG": ""}, log=log)

    def check_late(self, host, *flags):
        old = self.listen(host).wait_ready()
        self.assertIn(f"does not have the address {host};", old.errors())
        self.client().create("local")
        daemon = self.listen(host, "--replace").wait_ready()
        self.assertEqual(old.wait(), 0)
        self.inside("ip", "address", "add", host.strip("[]"), "dev", "lo", *flags)
        curl = ["curl", "-sg", "--noproxy", "*", "--retry", "5", "--retry-all-errors"]
        self.assertIn('"ok"', self.inside(*curl, f"http://{host}:8787/health"))
        self.assert_clean(daemon)

    def test_ipv4_is_served_once_it_appears(self):
        self.check_late("192.0.2.10")

    @needs_ipv6
    def test_ipv6_is_served_once_it_appears(self):
        self.check_late("[2001:db8::a]", "nodad")

    @needs_ipv6
    def test_missing_loopback_is_an_error(self):
        self.inside("ip", "address", "delete", "::1/128", "dev", "lo")
        self.assert_fails(self.listen("[::1]"), 1, "cannot listen")

    def test_replace_refuses_a_new_missing_address(self):
        for host in "0.0.0.0", "192.0.2.10":
            old = self.listen(host).wait_ready()
            new = self.listen("192.0.2.1", "--replace", log=host)
            self.assert_fails(new, 1, "does not have the address 192.0.2.1")
            self.client().create(host)
            self.assert_clean(old)


if __name__ == "__main__":
    main()
