# SPDX-License-Identifier: Apache-2.0
"""An S3 server in memory, on loopback: flawed_s3.py PORT. A bucket's name is its one flaw. No signature is checked.

GET /.keys/BUCKET prints a bucket's keys. A bucket whose name begins with "held" stores one upload only after
GET /.release/BUCKET, and GET /.waits/BUCKET succeeds once that upload has come.
"""

import collections
import http.server
import sys
import threading
import time
import urllib.parse

BUCKETS: dict[str, dict[str, bytes]] = collections.defaultdict(dict)
RELEASES: dict[str, threading.Event] = {}
PAGE_KEYS = 1000


def listing(flaw: str, query: dict[str, str]) -> bytes:
    objects = {} if flaw == "late-listing" else BUCKETS[flaw].copy()
    prefix = query["prefix"]
    keys = [key for key in objects if key.startswith(prefix)]
    if flaw != "unordered":
        keys.sort()
    after = query.get("start-after", "")
    if flaw == "exact-start" and after and after not in objects:
        keys = []
    keys = [key for key in keys if key > after]
    if "delimiter" in query and flaw != "no-folders":
        keys = list(dict.fromkeys(prefix + "".join(key.removeprefix(prefix).partition("/")[:2]) for key in keys))
    modified = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(86400 if flaw == "wrong-time" else None))
    parts = [f"<IsTruncated>{str(len(keys) > PAGE_KEYS and flaw != 'one-page').lower()}</IsTruncated>"]
    for key in keys[:PAGE_KEYS]:
        if key.endswith("/"):
            parts.append(f"<CommonPrefixes><Prefix>{key}</Prefix></CommonPrefixes>")
        else:
            size = len(objects[key]) + (32 if flaw == "wrong-size" else 0)
            parts.append(f"<Contents><Key>{key}</Key><Size>{size}</Size><LastModified>{modified}</LastModified></Contents>")
    return f"<ListBucketResult>{''.join(parts)}</ListBucketResult>".encode()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def answer(self, status: int, body: bytes = b"", headers: dict[str, str] | None = None) -> None:
        self.send_response_only(status)
        for name, value in {"Content-Length": str(len(body)), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        if body:
            self.wfile.write(body)

    def refuse(self, status: int, code: str) -> None:
        self.answer(status, f"<Error><Code>{code}</Code></Error>".encode())

    def target(self) -> tuple[str, str]:
        bucket, _, key = self.path.partition("?")[0][1:].partition("/")
        return bucket, key

    def do_PUT(self) -> None:
        flaw, key = self.target()
        objects = BUCKETS[flaw]
        body = self.rfile.read(int(self.headers["content-length"]))
        if flaw.startswith("held") and key.endswith("/0950/object"):
            RELEASES.setdefault(flaw, threading.Event()).wait()
        if flaw == "write-once" and key in objects:
            self.refuse(412, "PreconditionFailed")
        elif flaw == "small-only" and len(body) > 32 << 20:
            self.refuse(400, "EntityTooLarge")
        elif flaw == "quota" and len(objects) > 50:
            self.refuse(403, "QuotaExceeded")
        else:
            objects[key] = body
            self.answer(200, headers={} if flaw == "no-etag" else {"ETag": '"1"'})

    def do_DELETE(self) -> None:
        flaw, key = self.target()
        if flaw == "one-locked" and key.endswith("/0007/object"):
            self.refuse(403, "AccessDenied")
            return
        if flaw != "keeps-all":
            BUCKETS[flaw].pop(key, None)
        self.answer(204)

    def send_object(self, flaw: str, body: bytes) -> None:
        if flaw == "flipped-bit":
            body = body[:-1] + bytes([body[-1] ^ 1])
        if "range" not in self.headers:
            self.answer(200, body)
            return
        first, last = map(int, self.headers["range"].removeprefix("bytes=").split("-"))
        if first >= len(body):
            self.refuse(416, "InvalidRange")
        else:
            part = body[:last + 1 - first] if flaw == "wrong-range" else body[first:last + 1]
            self.answer(206, part, {"Content-Range": f"bytes {first}-{last}/{len(body)}"})

    def do_GET(self) -> None:
        flaw, key = self.target()
        if flaw == ".keys":
            self.answer(200, "\n".join(BUCKETS[key].copy()).encode())
        elif flaw == ".waits":
            self.answer(200 if key in RELEASES else 404)
        elif flaw == ".release":
            RELEASES[key].set()
            self.answer(200)
        elif not key and flaw == "busy":
            self.refuse(503, "SlowDown")
        elif not key:
            self.answer(200, listing(flaw, dict(urllib.parse.parse_qsl(self.path.partition("?")[2]))))
        elif key in BUCKETS[flaw]:
            self.send_object(flaw, BUCKETS[flaw][key])
        else:
            self.refuse(404, "" if flaw == "bare-404" else "NoSuchKey")


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128


Server(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
