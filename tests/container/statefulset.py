#!/usr/bin/python3
# SPDX-License-Identifier: Apache-2.0
"""Does for one pod of a StatefulSet what Kubernetes would, so that podman can run it.

statefulset.py MANIFEST DIRECTORY ORDINAL ZONE makes the pod's volumes in DIRECTORY, where each Secret is a folder, and
writes the Pod to DIRECTORY/NAME.yaml. It prints the pod's name, its two DNS names, and port and path of its two probes.
An empty ZONE is a cluster that gives pods no topology labels.
"""

import os
import re
import sys
import uuid
from pathlib import Path
from typing import Any

import yaml

NAMESPACE = "streams"
NAME_SERVER = "10.89.0.1"  # The gateway of the network that kubernetes.sh makes.


def resolve_environment(container: dict[str, Any], metadata: dict[str, Any]) -> None:
    """The downward API, where a missing label is empty, and $(NAME) of earlier variables."""
    values: dict[str, str] = {}
    metadata = {**metadata, "uid": str(uuid.uuid4())}
    for variable in container["env"]:
        if "valueFrom" in variable:
            path = variable["valueFrom"]["fieldRef"]["fieldPath"]
            label = re.fullmatch(r"metadata\.labels\['(.*)'\]", path)
            value = metadata["labels"].get(label[1], "") if label else metadata[path.removeprefix("metadata.")]
        else:
            value = re.sub(r"\$\((\w+)\)", lambda name: values[name[1]], variable["value"])
        values[variable["name"]] = value
    container["env"] = [{"name": name, "value": value} for name, value in values.items()]


def make_volumes(pod: dict[str, Any], claims: list[dict[str, Any]], directory: Path) -> None:
    """Volumes belong to root and to fsGroup, and a new one has a lost+found."""
    group = pod["spec"]["securityContext"]["fsGroup"]
    paths = {}
    for volume in pod["spec"]["volumes"]:
        paths[volume["name"]] = path = directory / volume["secret"]["secretName"]
        for file in path.iterdir():
            os.chown(file, 0, group)
            file.chmod(volume["secret"]["defaultMode"])
    for claim in claims:
        paths[claim["metadata"]["name"]] = path = directory / f"{claim['metadata']['name']}-{pod['metadata']['name']}"
        (path / "lost+found").mkdir(mode=0o700, parents=True, exist_ok=True)
        os.chown(path, 0, group)
        path.chmod(0o2775)
    pod["spec"]["volumes"] = [{"name": name, "hostPath": {"path": str(path)}} for name, path in paths.items()]


def dns_names(pod: dict[str, Any], governing: str, services: list[dict[str, Any]]) -> list[str]:
    """The name that the pod has at once, and that of the Service which it joins when it is ready."""
    selecting = {service["metadata"]["name"]: service["spec"] for service in services
                 if service["spec"]["selector"].items() <= pod["metadata"]["labels"].items()}
    headless = selecting.pop(governing)
    assert headless["clusterIP"] == "None" and headless["publishNotReadyAddresses"]
    (for_clients,) = selecting
    return [f"{pod['metadata']['name']}.{governing}.{NAMESPACE}.svc", f"{for_clients}.{NAMESPACE}.svc"]


def take_probe(container: dict[str, Any], kind: str) -> str:
    """The test asks the probes itself. Podman would need systemd, and curl in the image."""
    request = container.pop(kind)["httpGet"]
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
    return f"{ports[request['port']]}{request['path']}"


def main(manifest: str, directory: str, ordinal: str, zone: str) -> None:
    objects = list(yaml.safe_load_all(Path(manifest).read_text()))
    (statefulset,) = (each for each in objects if each["kind"] == "StatefulSet")
    spec = statefulset["spec"]
    name = f"{statefulset['metadata']['name']}-{ordinal}"
    pod: dict[str, Any] = {"apiVersion": "v1", "kind": "Pod", **spec["template"]}
    pod["metadata"].update(name=name, namespace=NAMESPACE)
    pod["metadata"]["labels"]["apps.kubernetes.io/pod-index"] = ordinal
    if zone:
        pod["metadata"]["labels"]["topology.kubernetes.io/zone"] = zone
    pod["spec"]["restartPolicy"] = "Never"  # A node that ends by itself fails the test.
    pod["spec"]["dnsConfig"] = {"nameservers": [NAME_SERVER]}
    (container,) = pod["spec"]["containers"]
    container["image"] = f"localhost/{container['image']}"
    container["imagePullPolicy"] = "Never"
    resolve_environment(container, pod["metadata"])
    make_volumes(pod, spec["volumeClaimTemplates"], Path(directory))
    names = dns_names(pod, spec["serviceName"], [each for each in objects if each["kind"] == "Service"])
    probes = [take_probe(container, kind) for kind in ("livenessProbe", "readinessProbe")]
    del container["ports"]  # Podman would publish them on the host.
    Path(directory, f"{name}.yaml").write_text(yaml.safe_dump(pod))
    print(name, *names, *probes)


if __name__ == "__main__":
    main(*sys.argv[1:])
