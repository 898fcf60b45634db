#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Invalid values that gsettings(1) has stored without complaint."""
import contextlib
import http.client
import os
import subprocess

from daemon_harness import Case, main, wait_until
from support import needs

# For each key, an invalid item and a valid one.
LISTS = {
    "access-rules": ["a = everyone pubish b", "b = everyone subscribe b"],
    "http-addresses": ["127.0.0.1", "127.0.0.1:0"],
    "http-host-names": ["*", "good.example"],
    "http-allowed-origins": ["https://bad.example/", "https://good.example"],
}


@needs("gsettings")
class GSettingsTest(Case):
    def setUp(self):
        super().setUp()
        self.env = {**os.environ, "GSETTINGS_BACKEND": "keyfile", "XDG_CONFIG_HOME": self.folder}

    def set(self, key, value):
        command = ["gsettings", "set", "org.headway.Headway1", key, repr(value)]
        subprocess.run(command, env=self.env, check=True)

    def wait_for(self, daemon, text):
        wait_until(lambda: text in daemon.errors(), text)

    def get_status(self, daemon, **headers):
        with contextlib.closing(http.client.HTTPConnection(*daemon.tcp_address())) as connection:
            connection.request("GET", "/metrics", headers=headers)
            return connection.getresponse().status

    def test_a_start_skips_invalid_items(self):
        for key, items in LISTS.items():
            self.set(key, items)
        daemon = self.run_daemon("--http-auth=none", env=self.env)
        for key, items in LISTS.items():
            self.assertIn(f'skipping the item "{items[0]}" of {key}', daemon.errors())
        self.assertIn("rules loaded: 1", daemon.errors())
        for host, status in ("good.example", 200), ("bad.example", 403):
            self.assertEqual(self.get_status(daemon, Host=host), status)
            self.assertEqual(self.get_status(daemon, Origin=f"https://{host}"), status)

    def test_a_list_without_a_valid_item_allows_nothing(self):
        self.set("http-host-names", ["good.example"])
        daemon = self.run_daemon("--http-auth=none", "--http-address=127.0.0.1:0", env=self.env)
        self.set("http-host-names", ["*"])
        self.wait_for(daemon, "http-host-names=[]")
        self.assertEqual(self.get_status(daemon, Host="good.example"), 403)

    def test_values_that_are_invalid_only_together(self):
        daemon = self.run_daemon(env=self.env)
        self.set("http-addresses", ["https://127.0.0.1:1"] * 2)
        self.wait_for(daemon, "http-addresses=['https://127.0.0.1:1']")
        self.assertRegex(daemon.errors(), "(?s)given twice.*needs tls-certificate and tls-key")

    def test_another_key_keeps_its_value_and_holds_up_nothing(self):
        self.set("cluster-node", "good")
        daemon = self.run_daemon(env=self.env)
        self.set("cluster-node", "not good")
        self.set("ring-size", 77)
        self.wait_for(daemon, "read again: ring-size=77")
        self.assertRegex(daemon.errors(), "cluster-node: expected.*keeping the previous value")
        self.assertNotIn("cluster-node=", daemon.errors())
        self.assert_clean(daemon)
        self.assert_fails(self.start(env=self.env, log="next"), 1, "cluster-node")

    def test_the_check_is_strict(self):
        for key, items in LISTS.items():
            self.set(key, items)
            self.assert_fails(self.start("--check-config", env=self.env, log=key), 1, key)
            self.set(key, [])

    def test_files_and_overrides_are_strict(self):
        for key, items in LISTS.items():
            line = f"{key}={items}\n"
            for name, value in ("set", line), ("config", self.config(line)):
                daemon = self.start(f"--{name}={value}", env=self.env, log=name + key)
                self.assert_fails(daemon, 1, key)


if __name__ == "__main__":
    main()
