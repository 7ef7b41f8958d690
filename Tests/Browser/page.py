#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The page of redlock serve and the example shop, in a real browser.

    Tests/Browser/page.py PATH-OF-REDLOCK [FOLDER-FOR-SCREENSHOTS]
"""
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import urllib.parse

sys.dont_write_bytecode = True
from chromium import Chromium, eventually  # noqa: E402

SCRIPTS = pathlib.Path(__file__).resolve().parents[2] / "Examples" / "Demo"
REDLOCK = sys.argv[1]
SCREENSHOTS = pathlib.Path(sys.argv[2]) if len(sys.argv) > 2 else None
HOSTILE = "<img src=x onerror=\"window.isHacked=1\">&'"

# The least contrast between a visible text and its background; see https://www.w3.org/TR/WCAG22/#dfn-contrast-ratio.
LEAST_CONTRAST = """(() => {
  const channels = colour => colour.match(/[\\d.]+/g).map(Number);
  const luminance = colour => channels(colour).slice(0, 3).map(value => value / 255)
    .map(value => value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4)
    .reduce((sum, value, index) => sum + value * [0.2126, 0.7152, 0.0722][index], 0);
  const ground = element => channels(getComputedStyle(element).backgroundColor)[3] === 0
    ? ground(element.parentElement) : getComputedStyle(element).backgroundColor;
  return Math.min(...[...document.body.querySelectorAll("*")]
    .filter(element => element.checkVisibility() && [...element.childNodes].some(node => node.data?.trim()))
    .map(element => [luminance(getComputedStyle(element).color) + 0.05, luminance(ground(element)) + 0.05])
    .map(([ink, paper]) => Math.max(ink / paper, paper / ink)));
})()"""

# The width of the page while each text, except the fixed labels of buttons, is replaced by the given one.
WIDTH_WITH_TEXT = """(text => {
  const nodes = [...document.body.querySelectorAll(":not(button)")].flatMap(element => [...element.childNodes])
    .filter(node => node.data?.trim()).map(node => [node, node.data]);
  nodes.forEach(([node]) => node.data = text);
  const width = document.documentElement.scrollWidth;
  nodes.forEach(([node, data]) => node.data = data);
  return width;
})"""
# A long word, and a single wide grapheme cluster, which no line break can divide.
WIDE_TEXTS = ("W" * 200, "\u1100" * 200)
# The boxes whose content has not wrapped, so that they scroll sideways.
SCROLLING_BOXES = """[...document.body.querySelectorAll("*")]
  .filter(box => getComputedStyle(box).overflowX === "auto" && box.scrollWidth > box.clientWidth).map(box => box.id || box.tagName)"""


class PageTests(unittest.TestCase):
    """They run in the order of their names, on one shop."""

    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="redlock-page."))
        cls.addClassCleanup(shutil.rmtree, cls.folder, ignore_errors=True)
        environment = {**os.environ, "SHOP_FOLDER": str(cls.folder / "shop"), "SHOP_PORTS": "free"}
        shop = subprocess.Popen([SCRIPTS / "shop", REDLOCK], env=environment, stdout=subprocess.PIPE, text=True)
        cls.addClassCleanup(lambda: (shop.terminate(), shop.communicate()))
        cls.shops = re.findall(r"http://\S+", shop.stdout.readline())
        cls.page, cls.token = re.search(r"(http://\S+) .*: (\w+)\)", shop.stdout.readline()).groups()
        cls.browser = Chromium(cls.folder / "profile")
        cls.addClassCleanup(cls.browser.close)

    def setUp(self):
        self.browser.look_like(1280, "light")
        self.browser.open(self.page)

    def tearDown(self):
        self.assertEqual(self.browser.errors, [])

    def command(self, line, *arguments):
        return ["bash", "-c", f'. "$0" && {line}', self.folder / "shop/commands", *arguments]

    def operate(self, line):
        subprocess.run(self.command(line), check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def hold(self, name, label="alice", note="migration"):
        holder = subprocess.Popen(self.command('exec redlock run -q --label "$2" --note "$3" "$1" -- sleep 600', name, label, note),
                                  stderr=subprocess.DEVNULL)
        self.addCleanup(lambda: (holder.terminate(), holder.wait()))
        return holder

    def focused(self):
        return self.browser.evaluate("document.activeElement.ariaLabel ?? document.activeElement.innerText")

    def tab_to(self, name):
        for _ in range(200):
            self.browser.press("Tab")
            if self.focused() == name:
                return
        self.fail(f"the keyboard does not reach {name}")

    def answer(self, token):
        """Fills the form of an action by the keyboard alone."""
        self.browser.wait_for("document.querySelector('.question form')")
        self.browser.evaluate("document.querySelector('[name=person]').focus()")
        for text in ("ann", "it hangs"):
            self.browser.type(text)
            self.browser.press("Tab")
        self.browser.type(token)
        self.browser.press("Enter")

    def screenshots(self, name):
        """Checks the page in both widths and themes."""
        for width in (1280, 360):
            for theme in ("light", "dark"):
                self.browser.look_like(width, theme)
                if SCREENSHOTS:
                    self.browser.screenshot(SCREENSHOTS / f"{name}-{width}-{theme}.png")
                self.assertLessEqual(self.browser.evaluate("document.documentElement.scrollWidth"), width)
                self.assertGreaterEqual(self.browser.evaluate(LEAST_CONTRAST), 4.5)
            self.assertEqual(self.browser.evaluate(SCROLLING_BOXES), [])
            for text in WIDE_TEXTS:
                self.assertLessEqual(self.browser.evaluate(f"{WIDTH_WITH_TEXT}({json.dumps(text)})"), width)
        self.browser.look_like(1280, "light")

    def buy(self, buyer):
        for step in (["sign-in", buyer], ["click", "shirt", "1", "1"], ["order"]):
            subprocess.run([SCRIPTS / "buyer", self.shops[1], self.folder / buyer, *step], check=True, stdout=subprocess.DEVNULL)

    def test_1_every_part_shows_the_shop(self):
        texts = {"servers": "5 of 5 votes count", "locks": "back-office", "elections": "leads", "schedules": "sales-report",
                 "pools": "printer", "sagas": "compensated", "stock": "poster", "sessions": "signed in", "stores": "SQLite"}
        for part, text in texts.items():
            self.browser.wait_for_text(f"#{part}", text)
        self.browser.wait_for_text("#locks", "internal locks")
        self.assertNotRegex(self.browser.evaluate("document.querySelector('#locks').innerText"), "saga/|/candidate/")
        self.screenshots("well")

    def test_2_it_follows_without_loading_and_keeps_the_focus(self):
        self.browser.evaluate("window.isSamePage = true; document.querySelector('#stores details').open = true")
        self.tab_to("Release the lock back-office by force")
        self.hold("a lock that many want")
        self.browser.wait_for_text("#locks", "a lock that many want")
        # With a waiter, its row goes before the row that has the focus.
        self.hold("a lock that many want", label="bob")
        self.browser.wait_for_text("#locks", "1 waiting")
        self.operate("nodes kill 2")
        self.browser.wait_for_text("#troubles", "does not count")
        self.assertIn("warning", self.browser.evaluate("document.title"))
        self.operate("nodes restart 2")
        self.browser.wait_for("/resolved\\s*The vote of/.test(document.querySelector('#journal').textContent)")
        self.assertEqual(self.focused(), "Release the lock back-office by force")
        self.assertTrue(self.browser.evaluate("window.isSamePage && document.querySelector('#stores details').open"))

    def test_3_names_are_text(self):
        self.hold(HOSTILE, label=HOSTILE, note=HOSTILE)
        self.browser.wait_for_text("#locks", HOSTILE)
        self.tab_to("Search")
        self.browser.type(HOSTILE)
        self.browser.press("Enter")
        self.browser.wait_for_text("#locks", "1 of ")
        self.assertEqual(self.browser.evaluate("[document.images.length, window.isHacked ?? 0]"), [0, 0])

    def test_4_a_lock_is_released_by_the_keyboard(self):
        holder = self.hold("deploy")
        self.browser.wait_for_text("#locks", "deploy")
        self.tab_to("Release the lock deploy by force")
        self.browser.press("Enter")
        self.browser.wait_for_text(".question", "held by alice")
        self.screenshots("question")
        self.answer(self.token)
        self.browser.wait_for_text("h1", "Done")
        self.assertEqual(holder.wait(60), 75)
        self.browser.open(self.page)
        self.browser.wait_for_text("#journal", "ann: Release the lock deploy by force")

    def test_4a_a_task_shows_why_it_failed(self):
        (self.folder / "output").write_text(f"{HOSTILE}\n{'long' * 100}\n")
        (self.folder / "crontab").write_text(f"#: name=export\n@yearly cat {self.folder}/output; exit 3\n")
        line = 'exec redlock schedule run -q --name jobs "$1"'
        worker = subprocess.Popen(self.command(line, self.folder / "crontab"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(lambda: (worker.terminate(), worker.wait(), self.operate("redlock schedule forget export --name jobs --yes")))
        self.browser.wait_for_text("#schedules", "export")
        self.tab_to("export")
        self.browser.press("Enter")
        self.browser.wait_for_text("#runs", "Nothing has been due")
        address = self.browser.evaluate("location.href")
        self.tab_to("Run the task export of jobs now")
        self.browser.press("Enter")
        self.answer(self.token)
        self.browser.wait_for_text("h1", "Done")
        eventually("the failure", lambda: (self.browser.open(address), "failed" in self.browser.evaluate("document.body.innerText"))[1])
        self.assertNotIn("longlong", self.browser.evaluate("document.documentElement.outerHTML"))
        self.browser.evaluate("document.querySelector('[name=token]').focus()")
        self.browser.type(self.token)
        self.browser.press("Enter")
        self.browser.wait_for_text("#runs", HOSTILE)
        self.browser.open(address)
        self.browser.wait_for_text("#runs", HOSTILE)
        self.addCleanup(self.browser.evaluate, "sessionStorage.clear()")
        self.assertEqual(self.browser.evaluate("[document.images.length, window.isHacked ?? 0]"), [0, 0])
        self.screenshots("task")

    def test_4b_long_names_wrap(self):
        task, scheduler, key = "m" * 60, "w" * 60, "W" * 100
        (self.folder / "crontab").write_text(f"#: name={task}\n@yearly true\n")
        line = f'exec redlock schedule run -q --name {scheduler} "$1"'
        worker = subprocess.Popen(self.command(line, self.folder / "crontab"), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(lambda: (worker.terminate(), worker.wait(), self.operate(f"redlock schedule forget {task} --name {scheduler} --yes")))
        self.browser.wait_for_text("#schedules", task)
        self.operate(f"redlock schedule trigger {task} --name {scheduler} --key {key} --wait")
        self.browser.wait_for_text("#schedules", f"succeeded (trigger/{key})")
        self.screenshots("long-names")
        self.tab_to(task)
        self.browser.press("Enter")
        self.browser.wait_for_text("#runs", key)
        self.screenshots("long-task")
        self.tab_to(f"Run the task {task} of {scheduler} now")
        self.browser.press("Enter")
        self.browser.wait_for_text(".question", task)
        self.screenshots("long-question")

    def test_5_a_stuck_saga_is_found_and_retried(self):
        self.operate("redlock pool bench left --note jammed && redlock pool bench right --note 'no paper' && nodes kill 4")
        self.buy("dora")
        eventually("the saga is stuck", lambda: "is stuck" in self.browser.evaluate("document.body.innerText"), seconds=240)
        self.assertIn("stuck", self.browser.evaluate("document.querySelector('#sagas tbody tr').innerText"))
        self.screenshots("troubled")
        self.operate("redlock pool restore left && redlock pool restore right && nodes restart 4")
        self.browser.evaluate("document.querySelector('#sagas .action').click()")
        self.answer(self.token)
        self.browser.wait_for_text("h1", "Done")
        self.browser.open(self.page)
        self.browser.wait_for_text("#tiles", "0 stuck, 0 in progress")

    def test_6_a_screen_reader_has_a_name_for_everything(self):
        self.browser.wait_for_text("#stock", "poster")
        nodes = [node for node in self.browser.call("Accessibility.getFullAXTree")["nodes"] if not node["ignored"]]
        roles = {node["role"]["value"] for node in nodes}
        self.assertLessEqual({"banner", "main", "navigation", "search", "status", "table", "rowheader", "columnheader"}, roles)
        for node in nodes:
            if node["role"]["value"] in ("link", "button", "searchbox", "table", "region", "heading"):
                self.assertTrue(node["name"]["value"], node)

    def test_7_a_buyer_has_one_cart_on_both_servers(self):
        self.browser.open(self.shops[0])
        self.browser.evaluate("document.querySelector('#mug + td button').click()")
        self.browser.wait_for_text("#mug", "1 in your cart")
        self.browser.open(self.shops[1])
        self.browser.wait_for_text("#mug", "1 in your cart")
        if SCREENSHOTS:
            self.browser.screenshot(SCREENSHOTS / "shop.png")
        self.browser.evaluate("document.forms[0].csrf.value = 'forged'; document.forms[0].submit()")
        self.browser.wait_for_text("h1 + p", "Sorry: load the page again")
        self.browser.errors.clear()

    def test_8_it_updates_in_a_seventh_tab(self):
        tabs = [self.browser.call("Target.createTarget", url=self.page)["targetId"] for _ in range(6)]
        for tab in tabs:
            self.addCleanup(self.browser.call, "Target.closeTarget", targetId=tab)
        eventually("six more tabs", lambda: sum("redlock" in target["title"] for target in
                                                self.browser.call("Target.getTargets")["targetInfos"]) == 7)
        self.browser.open(self.page)
        self.hold("seen in the seventh tab")
        self.browser.wait_for_text("#locks", "seen in the seventh tab")

    def test_9_it_says_when_it_is_stale_and_recovers(self):
        self.assertTrue(self.browser.evaluate("document.querySelector('#offline').hidden"))
        self.operate(f"kill $(cat {json.dumps(str(self.folder / 'shop/page.pid'))})")
        self.browser.wait_for("!document.querySelector('#offline').hidden && document.title.includes('No connection')")
        port, requests = urllib.parse.urlsplit(self.page).port, []

        class FailingProxy(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                requests.append(self.path)
                self.send_error(502)

            def log_message(self, *_):
                pass

        with http.server.HTTPServer(("127.0.0.1", port), FailingProxy) as proxy:
            proxy.timeout = 1
            eventually("a request to the proxy", lambda: proxy.handle_request() or requests)
        server = subprocess.Popen([REDLOCK, "serve", f"--port={port}", "--redis=redis://127.0.0.1:1"], stdout=subprocess.DEVNULL)
        self.addCleanup(lambda: (server.terminate(), server.wait()))
        self.browser.wait_for("document.querySelector('#offline').hidden && !document.title.includes('No connection')")


unittest.main(argv=sys.argv[:1])
