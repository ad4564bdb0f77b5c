# SPDX-License-Identifier: Apache-2.0
"""Serves enough of Kubernetes' API for Helm's lookup of one ConfigMap. The arguments are the port and a file of JSON."""
import json
import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

KINDS = {"v1": ["ConfigMap", "Service", "ServiceAccount"], "apps/v1": ["StatefulSet"], "batch/v1": ["Job"],
         "policy/v1": ["PodDisruptionBudget"], "rbac.authorization.k8s.io/v1": ["Role", "RoleBinding"]}
DISCOVERY: dict[str, object] = {
    "/version": {"major": "1", "minor": "34", "gitVersion": "v1.34.0"},
    "/api": {"versions": ["v1"]},
    "/apis": {"groups": [{"name": group.partition("/")[0], "versions": [{"groupVersion": group, "version": "v1"}]}
                         for group in KINDS if group != "v1"]},
}
for group, kinds in KINDS.items():
    DISCOVERY["/api/v1" if group == "v1" else f"/apis/{group}"] = {
        "groupVersion": group, "resources": [{"name": kind.lower() + "s", "kind": kind, "namespaced": True} for kind in kinds]}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        installed = json.loads(Path(sys.argv[2]).read_text())
        answers = {**DISCOVERY, f"/api/v1/namespaces/default/configmaps/{installed['metadata']['name']}": installed}
        answer = answers.get(self.path.partition("?")[0])
        if answer is None:
            self.send_error(404)
            return
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps(answer).encode())


ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
