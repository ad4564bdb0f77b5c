# SPDX-License-Identifier: Apache-2.0
"""An identity provider for logins.sh: token_endpoint.py CERTIFICATE TOKEN_FILE. It prints its port."""

import base64
import http.server
import json
import pathlib
import socketserver
import ssl
import sys
import urllib.parse


class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        is_known = (self.headers["Authorization"] == "Basic " + base64.b64encode(b"app:s3cret").decode()
                    and form == {"grant_type": ["client_credentials"], "scope": ["read write"]})
        token = pathlib.Path(sys.argv[2]).read_text().strip()
        body = json.dumps({"access_token": token, "expires_in": 300} if is_known else {"error": "invalid_client"})
        self.send_response_only(200 if is_known else 401)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())


def main() -> None:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[1])
    with socketserver.TCPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        print(server.server_address[1], flush=True)
        server.serve_forever()


main()
