#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""More tabs with the browser module than Chromium has connections for one server."""
import chromium
import harness
from site_case import BROWSER_MODULE, SiteCase
from support import long, require

PAGE = """<script type="module">%s
window.got = [];
window.read = async (url, ticket) => {
  for await (const event of subscribe(url, {ticket, after: 0, pauseWhenHidden: true}))
    got.push(event.id);
};
</script>"""


@long
class TabsTest(SiteCase):
    hides_tabs = True

    def assert_gets(self, tab, ids):
        harness.wait_for(lambda: ids[-1] in tab.run("got"), "the events")
        self.assertEqual(tab.run("got"), ids)

    def test_the_seventh_tab_gets_events_and_the_others_resume(self):
        self.headwayd.has_tcp = True
        self.headwayd.restart()
        site = chromium.Origin(PAGE % BROWSER_MODULE.read_text(encoding="utf-8"))
        self.addCleanup(site.tear_down)
        origin = f"http://localhost:{site.port}"
        self.shell("headway pub news t 1")
        ticket = self.shell(f"headway ticket --origin={origin} news")
        tabs = []
        for _ in range(7):
            self.open(origin)
            self.page.run(f"read('{self.headwayd.url}/bus/news/events', '{ticket}'); 0")
            self.assert_gets(self.page, [1])
            tabs.append(self.page)
        self.shell("headway pub news t 2")
        for tab in tabs:
            tab.command("Page.bringToFront")
            self.assert_gets(tab, [1, 2])
            self.wait_readers("news", 1)


if __name__ == "__main__":
    require("chromium")
    harness.main()
