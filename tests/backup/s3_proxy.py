# SPDX-License-Identifier: Apache-2.0
"""A proxy before an S3 server on loopback that fails on demand: s3_proxy.py PORT SERVER_PORT

GET /.proxy/COMMAND steers it:

    pass              forwards everything again, and ends the requests that hang
    count             prints the number of requests since the last count
    FAULT?times=N&method=PUT&match=TEXT
                      the fault for the next N (default: all) requests of that method with TEXT in their target
    faults            prints how many requests have met a fault since the last count
    roles             prints how often a role's credentials were given out

    fail              answers 503 SlowDown           deny     answers 403 AccessDenied
    reset             closes without an answer       hang     does not answer
    cut               sends half of the answer       late     forwards, and holds the answer back for ms=N
    lose              forwards, and closes           chunked  answers without a length
    full              answers 507, as MinIO does when its drives are full
    whole             drops the Range of an answer, and sends the object that was put last
    web               answers status=N with a page, as a web server does
    flaky             fails every second request for an object: with fail, reset, cut and lose in turn
    stall             does not answer below hangs/, nor the first request for an object below stalls/;
                      lists endless/ as empty pages without end

It also plays the three endpoints of a role, with the credentials of role?key=K&secret=S&token=T&seconds=N.
"""

import collections
import http.client
import http.server
import json
import sys
import threading
import time
import urllib.parse

ROLE_PATHS = ("/latest/", "/container", "/sts/")
ROLES = "/latest/meta-data/iam/security-credentials/"


class State:
    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.fault = "pass"
        self.options: dict[str, str] = {}
        self.role: dict[str, str] = {}
        self.released = threading.Event()
        self.counts: collections.Counter[str] = collections.Counter()
        self.turns: collections.Counter[str] = collections.Counter()
        self.objects: dict[str, bytes] = {}

    def command(self, name: str, options: dict[str, str]) -> str:
        with self.lock:
            if name == "count":
                self.counts["faults"] = 0
                return f"{self.counts.pop('count', 0)}\n"
            if name in ("faults", "roles"):
                return f"{self.counts[name]}\n"
            if name == "role":
                self.role = options
            else:
                self.fault, self.options = name, options
                self.released.set()
                self.released = threading.Event()
            return ""

    def fault_for(self, method: str, target: str) -> str:
        with self.lock:
            self.counts["count"] += 1
            times = int(self.options.get("times", "-1"))
            if times == 0 or self.options.get("method", method) != method or self.options.get("match", "") not in target:
                return "pass"
            self.options["times"] = str(times - 1)
            fault = self.fault
            if fault in ("flaky", "stall"):
                self.turns[target] += 1
            if fault == "stall" and "endless" in target:
                fault = "endless"
            if fault == "stall":
                fault = "hang" if "/hangs/" in target or "/stalls/" in target and self.turns[target] == 1 else "pass"
            if fault == "flaky":
                fault = ("fail", "pass", "reset", "pass", "cut", "pass", "lose", "pass")[(self.turns[target] - 1) % 8]
            self.counts["faults"] += fault != "pass"
            return fault


STATE = State()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, format: str, *args: object) -> None:
        pass

    def answer(self, status: int, body: bytes, headers: list[tuple[str, str]], fault: str = "pass") -> None:
        self.send_response_only(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                self.send_header(name, value)
        if fault == "chunked" and status != 204:
            self.send_header("Transfer-Encoding", "chunked")
            body = (b"%x\r\n%b\r\n" % (len(body), body) if body else b"") + b"0\r\n\r\n"
        else:
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body[:len(body) // 2] if fault == "cut" else body)
        self.close_connection = fault == "cut"

    def refuse(self, status: int, code: str) -> None:
        self.answer(status, f"<Error><Code>{code}</Code><Message>From the proxy.</Message></Error>".encode(), [])

    def play_role(self, body: bytes) -> None:
        role = STATE.role
        expiry = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + int(role.get("seconds", "3600"))))
        fields = {"AccessKeyId": role.get("key"), "SecretAccessKey": role.get("secret"), "Token": role.get("token", ""),
                  "Expiration": expiry}
        form = dict(urllib.parse.parse_qsl(body.decode()))
        has_session = self.headers["x-aws-ec2-metadata-token"] == "session"
        request = (self.command, self.path)
        if request == ("PUT", "/latest/api/token") and self.headers["x-aws-ec2-metadata-token-ttl-seconds"]:
            text = "session"
        elif request == ("GET", ROLES) and has_session:
            text = "the-role\n"
        elif (request == ("GET", ROLES + "the-role") and has_session or
              request == ("GET", "/container") and self.headers["authorization"] == "Bearer a+b"):
            text = json.dumps(fields)
        elif request == ("POST", "/sts/") and form.get("Action") == "AssumeRoleWithWebIdentity" and \
                form.get("WebIdentityToken") == "Bearer a+b" and form.get("RoleArn") and form.get("RoleSessionName"):
            fields["SessionToken"] = fields.pop("Token")
            inner = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
            text = ("<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
                    f"{inner}</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>")
        else:
            self.refuse(401, "InvalidIdentityToken")
            return
        with STATE.lock:
            STATE.counts["roles"] += "AccessKeyId" in text
        self.answer(200, text.encode(), [])

    def forward(self, body: bytes, fault: str) -> None:
        released = STATE.released
        server = http.client.HTTPConnection("127.0.0.1", int(sys.argv[2]))
        try:
            server.request(self.command, self.path, body or None,
                           {name: value for name, value in self.headers.items() if name.lower() != "expect"})
            response = server.getresponse()
            status, content, headers = response.status, response.read(), response.getheaders()
        finally:
            server.close()
        if fault == "whole" and self.command == "PUT":
            STATE.objects[self.path] = body
        if fault == "whole" and status in (206, 416):
            status, content, headers = 200, STATE.objects[self.path], []
        if fault == "late":
            released.wait(int(STATE.options.get("ms", "1000")) / 1000)
        if fault == "lose":
            self.close_connection = True
        else:
            self.answer(status, content, headers, fault)

    def serve(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"] or 0))
        url = urllib.parse.urlsplit(self.path)
        if url.path.startswith("/.proxy/"):
            said = STATE.command(url.path.removeprefix("/.proxy/"), dict(urllib.parse.parse_qsl(url.query)))
            self.answer(200, said.encode(), [])
            return
        if url.path.startswith(ROLE_PATHS):
            self.play_role(body)
            return
        released = STATE.released
        fault = STATE.fault_for(self.command, self.path)
        if fault == "fail":
            self.refuse(503, "SlowDown")
        elif fault == "full":
            self.refuse(507, "XMinioStorageFull")
        elif fault == "deny":
            self.refuse(403, "AccessDenied")
        elif fault == "endless":
            self.answer(200, b"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>%d"
                        b"</NextContinuationToken></ListBucketResult>" % time.monotonic_ns(), [])
        elif fault == "web":
            self.answer(int(STATE.options.get("status", "200")), b"<html>Welcome</html>", [])
        elif fault in ("reset", "hang"):
            released.wait(None if fault == "hang" else 0)
            self.close_connection = True
        else:
            self.forward(body, fault)

    def handle(self) -> None:
        try:
            super().handle()
        except (OSError, http.client.HTTPException):
            pass  # One side has gone, and the other sees a broken connection.

    do_GET = do_PUT = do_POST = do_DELETE = serve


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


Server(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
