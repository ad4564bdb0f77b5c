# SPDX-License-Identifier: Apache-2.0
"""An OAuth provider of the test's own; openssl makes its keys and signs its tokens.

provider.py keys DIRECTORY              makes rsa.key, ec.key, next.key and stranger.key, and publishes the first two
provider.py publish DIRECTORY KEY...    writes keys.json, the set of these keys
provider.py token DIRECTORY KEY [JSON]  prints a token of ann that is good for an hour, with these further claims
provider.py cases DIRECTORY             writes cases: a name, a tab and a token a line
provider.py serve DIRECTORY             serves keys.json over https with server.pem, on the port that it writes into port.
                                        If the file wanted.token exists, a caller must send that token.
                                        Each request adds a line to fetches. It gets no answer while the file hangs exists
provider.py serve DIRECTORY HOST:PORT   the same over http
"""

import base64
import http.server
import json
import pathlib
import ssl
import subprocess
import sys
import time
from typing import Any

ISSUER, AUDIENCE = "https://127.0.0.1/issuer", "kafka"


def run(*arguments: str, text: bytes = b"") -> bytes:
    return subprocess.run(["openssl", *arguments], input=text, check=True, capture_output=True).stdout


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def is_ec(key: str) -> bool:
    return key.startswith("ec")


def published(directory: pathlib.Path, key: str) -> dict[str, str]:
    path = str(directory / f"{key}.key")
    row = {"kid": key, "use": "sig"}
    if is_ec(key):
        point = run("pkey", "-in", path, "-pubout", "-outform", "DER")[-64:]
        return row | {"kty": "EC", "crv": "P-256", "x": encode(point[:32]), "y": encode(point[32:])}
    modulus = run("rsa", "-in", path, "-noout", "-modulus").decode().strip().split("=")[1]
    return row | {"kty": "RSA", "n": encode(bytes.fromhex(modulus)), "e": "AQAB"}


def publish(directory: pathlib.Path, *keys: str) -> None:
    text = json.dumps({"keys": [published(directory, key) for key in keys]})
    (directory / "new.json").write_text(text)
    (directory / "new.json").rename(directory / "keys.json")


def make_keys(directory: pathlib.Path) -> None:
    for key in ("rsa", "ec", "next", "stranger"):
        kind = ["EC", "-pkeyopt", "ec_paramgen_curve:P-256"] if is_ec(key) else ["RSA"]
        run("genpkey", "-algorithm", *kind, "-out", str(directory / f"{key}.key"))
    publish(directory, "rsa", "ec")


def signature(directory: pathlib.Path, key: str, message: bytes) -> bytes:
    signed = run("dgst", "-sha256", "-sign", str(directory / f"{key}.key"), text=message)
    if not is_ec(key):
        return signed
    first = signed[4:4 + signed[3]]  # Two numbers in DER, which a token has side by side.
    second = signed[6 + signed[3]:]
    return first.lstrip(b"\0").rjust(32, b"\0") + second.lstrip(b"\0").rjust(32, b"\0")


def token(directory: pathlib.Path, key: str, header: dict[str, Any] | None = None, **changed: Any) -> str:
    """What is None is left out of header and claims."""
    now = int(time.time())
    claims = {"iss": ISSUER, "aud": AUDIENCE, "sub": "ann", "scope": "all", "iat": now, "exp": now + 3600} | changed
    header = {"alg": "ES256" if is_ec(key) else "RS256", "kid": key} | (header or {})
    parts = [{name: value for name, value in part.items() if value is not None} for part in (header, claims)]
    message = ".".join(encode(json.dumps(part).encode()) for part in parts)
    return f"{message}.{encode(signature(directory, key, message.encode()))}"


def write_cases(directory: pathlib.Path) -> None:
    now = int(time.time())
    good = token(directory, "rsa")
    head, claims, signed = good.split(".")
    none = encode(b'{"alg":"none"}')
    cases = {
        "rsa": good,
        "ec": token(directory, "ec"),
        "several audiences": token(directory, "rsa", aud=["other", AUDIENCE]),
        "no scope": token(directory, "rsa", scope=None),
        "no key id": token(directory, "ec", {"kid": None}),
        "wrong issuer": token(directory, "rsa", iss="https://127.0.0.1/other"),
        "no issuer": token(directory, "rsa", iss=None),
        "wrong audience": token(directory, "rsa", aud="other"),
        "no audience": token(directory, "rsa", aud=None),
        "expired": token(directory, "rsa", iat=now - 600, exp=now - 300),
        "no end": token(directory, "rsa", exp=None),
        "no time of issue": token(directory, "rsa", iat=None),
        "not valid yet": token(directory, "rsa", nbf=now + 300),
        "no user": token(directory, "rsa", sub=None),
        "wrong key": token(directory, "stranger", {"kid": "rsa"}),
        "unknown key": token(directory, "stranger"),
        "none": f"{none}.{claims}.",
        "none with a signature": f"{none}.{claims}.{signed}",
        "another algorithm": token(directory, "rsa", {"alg": "PS256"}),
        "a secret for a key": token(directory, "rsa", {"alg": "HS256"}),
        "other claims": f"{head}.{encode(b'{}')}.{signed}",
    }
    (directory / "cases").write_text("".join(f"{name}\t{text}\n" for name, text in cases.items()))


def serve(directory: pathlib.Path, plain_address: str = "") -> None:
    class Keys(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            with (directory / "fetches").open("a") as fetches:
                print(self.path, file=fetches)
            if (directory / "hangs").exists():
                self.rfile.read(1)
                return
            wanted = directory / "wanted.token"
            if self.headers["Authorization"] != (f"Bearer {wanted.read_text()}" if wanted.exists() else None):
                self.send_error(401)
                return
            if self.path.startswith("/moved?"):
                self.send_response(302)
                self.send_header("Location", self.path if self.path == "/moved?loop" else self.path.removeprefix("/moved?"))
                self.end_headers()
                return
            found = self.path.partition("?")[0] == "/keys"
            self.send_response(200 if found else 404)
            body = (directory / "keys.json").read_bytes() if found else b"not here"
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_: Any) -> None:
            pass

    host, port = (plain_address or "127.0.0.1:0").split(":")
    server = http.server.ThreadingHTTPServer((host, int(port)), Keys)
    if not plain_address:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(directory / "server.pem")
        server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
    (directory / "port").write_text(f"{server.server_port}\n")
    server.serve_forever()


if __name__ == "__main__":
    place = pathlib.Path(sys.argv[2])
    match sys.argv[1]:
        case "keys":
            make_keys(place)
        case "publish":
            publish(place, *sys.argv[3:])
        case "token":
            print(token(place, sys.argv[3], **json.loads("".join(sys.argv[4:]) or "{}")))
        case "cases":
            write_cases(place)
        case "serve":
            serve(place, *sys.argv[3:])
