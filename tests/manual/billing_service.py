# SPDX-License-Identifier: Apache-2.0
"""The service of the guide call_service.md. GET shows the amounts that a path has accepted, by idempotency key.

/outage fails at first, /hang never answers, /0 closes the connection, and /404 and the like answer with that status.
"""
import collections
import http.server
import json
import threading

accepted: dict[str, dict[str, int]] = collections.defaultdict(dict)
# These are more failures than the three that make a dead letter.
outage = iter([0, 503, 429, 500])


class Handler(http.server.BaseHTTPRequestHandler):
    def answer(self, status: int, body: str = "") -> None:
        if status != 0:
            self.send_response(status)
            self.end_headers()
            self.wfile.write(body.encode())

    def do_GET(self) -> None:
        self.answer(200, json.dumps(accepted[self.path]))

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/hang":
            threading.Event().wait()
        elif self.path[1:].isdigit():
            self.answer(int(self.path[1:]))
        elif (cents := json.loads(body)["cents"]) < 0:
            self.answer(422)
        elif self.path == "/outage" and (status := next(outage, None)) is not None:
            self.answer(status)
        else:
            accepted[self.path].setdefault(self.headers["Idempotency-Key"], cents)
            self.answer(201)


if __name__ == "__main__":
    http.server.ThreadingHTTPServer(("127.0.0.1", 8000), Handler).serve_forever()
