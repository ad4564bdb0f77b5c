# SPDX-License-Identifier: Apache-2.0
"""Chromium without a window, driven through its debugging pipe."""

import base64
import json
import os
import pathlib
import subprocess
import typing

PHONE, DESKTOP = 360, 1280


class Browser:
    def __init__(self, folder: pathlib.Path) -> None:
        options = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
                   "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
                   "--host-resolver-rules=MAP other.example.com 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                   "--remote-debugging-pipe",
                   "--disable-features=BackForwardCache,RenderDocument,ProactivelySwapBrowsingInstance",  # Fewer processes.
                   f"--user-data-dir={folder}/browser"]
        # The pipe is the descriptors 3 and 4.
        with open(folder / "browser.log", "wb") as log:
            self.process = subprocess.Popen(["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 <&- >&2', "sh", *options],
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log,
                                            env={**os.environ, "HOME": str(folder)})
        self.unread = b""
        self.number = 0
        self.session: dict[str, str] = {}
        self.events: list[dict[str, typing.Any]] = []
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = {"sessionId": self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]}
        for domain in ("Page", "Network", "Log"):
            self.call(f"{domain}.enable")
        # A page that reloads itself between two calls would make tests depend on timing.
        self.call("Page.addScriptToEvaluateOnNewDocument",
                  source="navigation.addEventListener('navigate', e => e.navigationType == 'reload' && e.preventDefault())")
        self.resize(DESKTOP)

    def receive(self) -> dict[str, typing.Any]:
        assert self.process.stdout is not None
        while b"\0" not in self.unread:
            more = os.read(self.process.stdout.fileno(), 1 << 20)
            if not more:
                raise RuntimeError("the browser has ended: see browser.log")
            self.unread += more
        text, self.unread = self.unread.split(b"\0", 1)
        message: dict[str, typing.Any] = json.loads(text)
        if "method" in message:
            self.events.append(message)
        return message

    def call(self, method: str, **parameters: typing.Any) -> typing.Any:
        assert self.process.stdin is not None
        self.number += 1
        request = {"id": self.number, "method": method, "params": parameters, **self.session}
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        self.process.stdin.flush()
        while (message := self.receive()).get("id") != self.number:
            pass
        if "error" in message:
            raise RuntimeError(f"{method}: {message['error']}")
        return message["result"]

    def seen(self, method: str) -> list[typing.Any]:
        return [event["params"] for event in self.events if event["method"] == method]

    def load(self, method: str, **parameters: typing.Any) -> None:
        """Makes a call that leads to another page, and waits for that."""
        before = len(self.seen("Page.loadEventFired"))
        result = self.call(method, **parameters)
        if "exceptionDetails" in result or result.get("errorText"):
            raise RuntimeError(f"{parameters}: {result}")
        while len(self.seen("Page.loadEventFired")) == before:
            self.receive()

    def open(self, address: str) -> None:
        self.load("Page.navigate", url=address)

    def act(self, script: str) -> None:
        self.load("Runtime.evaluate", expression=script)

    def click(self, words: str, within: str = "body") -> None:
        self.act(f"[...document.querySelectorAll('{within} a')].find(a => a.textContent == {json.dumps(words)}).click()")

    def value(self, script: str) -> typing.Any:
        result = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise RuntimeError(f"{script}: {result['result']}")
        return result["result"].get("value")

    def texts(self, selector: str) -> list[str]:
        return list(self.value(f"[...document.querySelectorAll({json.dumps(selector)})].map(e => e.textContent.trim())"))

    def resize(self, width: int, dark: bool = False) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=800, deviceScaleFactor=1, mobile=width < 600)
        self.call("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])

    def screenshot(self, path: pathlib.Path) -> None:
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        shot = self.call("Page.captureScreenshot", captureBeyondViewport=True, clip={**size, "scale": 1})
        path.write_bytes(base64.b64decode(shot["data"]))

    def close(self) -> None:
        """The browser ends when its pipe does."""
        self.process.communicate(timeout=60)
