# SPDX-License-Identifier: Apache-2.0
"""Headless Chromium, driven over its pipe; see https://chromedevtools.github.io/devtools-protocol/."""
import base64
import json
import os
import subprocess
import time


def eventually(what, condition, seconds=60):
    """Waits until the condition gives something, and returns that."""
    end = time.monotonic() + seconds
    while not (value := condition()):
        if time.monotonic() > end:
            raise AssertionError(f"did not happen within {seconds} s: {what}")
        time.sleep(0.05)
    return value


class Chromium:
    """One tab of a browser of its own."""

    def __init__(self, profile):
        # The browser expects the two pipes as descriptors 3 and 4. Its sandbox does not start for root.
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null 2>&1', "sh", "chromium", "--headless", "--no-sandbox",
             "--disable-gpu", "--hide-scrollbars", "--no-proxy-server", "--disable-dev-shm-usage", "--disable-background-networking",
             "--remote-debugging-pipe", f"--user-data-dir={profile}", "about:blank"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.unread, self.count, self.session = b"", 0, None
        # What scripts have thrown, and what the content security policy has refused.
        self.errors = []
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        for domain in ("Page", "Runtime", "Log"):
            self.call(f"{domain}.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)

    def close(self):
        self.process.stdin.close()
        self.process.terminate()
        self.process.wait()
        self.process.stdout.close()

    def call(self, method, **parameters):
        self.count += 1
        request = {"id": self.count, "method": method, "params": parameters}
        if self.session:
            request["sessionId"] = self.session
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        self.process.stdin.flush()
        while (message := self._next_message()).get("id") != self.count:
            event = message.get("params", {})
            if message.get("method") == "Runtime.exceptionThrown" or event.get("entry", {}).get("source") == "security":
                self.errors.append(event)
        if "error" in message:
            raise RuntimeError(f"{method}: {message['error']}")
        return message["result"]

    def _next_message(self):
        while b"\0" not in self.unread:
            more = os.read(self.process.stdout.fileno(), 1 << 20)
            if not more:
                raise RuntimeError("the browser has ended")
            self.unread += more
        message, self.unread = self.unread.split(b"\0", 1)
        return json.loads(message)

    def evaluate(self, expression):
        answer = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        if "exceptionDetails" in answer:
            raise RuntimeError(f"{expression}: {answer['result'].get('description')}")
        return answer["result"].get("value")

    def wait_for(self, expression):
        """Waits until an expression is true, also across the loading of another page."""
        def is_true():
            try:
                return self.evaluate(f"document.readyState === 'complete' && Boolean({expression})")
            except RuntimeError:
                return False
        eventually(expression, is_true)

    def wait_for_text(self, selector, text):
        self.wait_for(f"document.querySelector({json.dumps(selector)}).innerText.includes({json.dumps(text)})")

    def open(self, address):
        self.evaluate("window.isFormerPage = true")
        self.call("Page.navigate", url=address)
        self.wait_for("!window.isFormerPage")

    def look_like(self, width, theme):
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=900, deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": theme}])

    def press(self, key):
        code, text = {"Tab": (9, ""), "Enter": (13, "\r")}[key]
        self.call("Input.dispatchKeyEvent", type="keyDown", key=key, windowsVirtualKeyCode=code, text=text)
        self.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=code)

    def type(self, text):
        self.call("Input.insertText", text=text)

    def screenshot(self, path):
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        image = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip={**size, "scale": 1})
        path.write_bytes(base64.b64decode(image["data"]))
