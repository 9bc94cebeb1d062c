"""Plays the kubelet: runs pods from their specifications, in the image's files."""

import base64
import os
import pathlib
import re
import shutil
import tempfile
import threading
import time
import urllib.request
from collections.abc import Callable
from signal import SIGTERM, Signals
from typing import Any

from container import Container, Spec
from network import Network, in_background, run
from peers import ROOT, ox_binary

Object = dict[str, Any]
# Finds an object by its kind and name.
Reader = Callable[[str, str], Object | None]
NAMESPACE = "apps"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Node:
    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.network, self.image = folder, Network(), folder / "image"
        self.pods: dict[str, Pod] = {}
        # The names of the pods that have to stay pending.
        self.held: set[str] = set()
        # What the kubelet would answer with a restart, and the tests do not expect.
        self.failures: list[str] = []
        distribution = folder / "distribution"
        (distribution / "lib").mkdir(parents=True)
        (distribution / "lib/oxkeeper").symlink_to(ox_binary())
        (distribution / "bin").symlink_to(ROOT / "bin")
        for name in ("LICENSE", "THIRD-PARTY.txt"):
            (distribution / name).touch()
        run(ROOT / "deploy/image/assemble.sh", distribution, self.image)
        self.path = re.findall(r"^ENV PATH=(\S+)", (ROOT / "Dockerfile").read_text(), re.MULTILINE)[0]

    def claim(self, name: str) -> pathlib.Path:
        return self.folder / "claims" / name

    def servers(self) -> dict[str, "Pod"]:
        return {name: pod for name, pod in sorted(self.pods.copy().items()) if pod.is_server}

    def wipe(self, pod: str) -> None:
        shutil.rmtree(self.claim(f"data-{pod}"))


def decoded(found: Object | None) -> dict[str, str]:
    data = (found or {}).get("data", {})
    is_secret = found and found["kind"] == "Secret"
    return {key: base64.b64decode(value).decode() if is_secret else value for key, value in data.items()}


class Pod:
    def __init__(self, node: Node, manifest: Object, read: Reader) -> None:
        self.node, self.manifest, self.spec, self._read = node, manifest, manifest["spec"], read
        self.name: str = manifest["metadata"]["name"]
        (self.definition,) = self.spec["containers"]
        assert "lifecycle" not in self.definition and "initContainers" not in self.spec, "these are not played"
        self.is_server = "subdomain" in self.spec
        self.address = ""
        self.is_ready = False
        self.exit_code: int | None = None
        self.container: Container | None = None
        self._signal = SIGTERM
        self._stopping = threading.Event()
        self._thread = in_background(self._run)
        node.pods[self.name] = self

    def stop(self, signal: Signals = SIGTERM) -> None:
        if not self._stopping.is_set():
            self._signal, self.is_ready = signal, False
            self._stopping.set()

    def has_ended(self) -> bool:
        return not self._thread.is_alive()

    def _run(self) -> None:
        while self.name in self.node.held:
            if self._stopping.wait(0.05):
                return
        network = self.node.network
        namespace, self.address = network.attach(self.name)
        host = f"{self.name}.{self.spec.get('subdomain')}.{NAMESPACE}.svc.cluster.local"
        service = self._read("Service", self.spec["subdomain"]) if self.is_server else None
        if service and service["spec"].get("publishNotReadyAddresses"):
            network.publish(host, self.address)
        self.container = container = Container(self._container_spec(namespace), self.node.folder)
        self._probe(container)
        if self.is_server and not self._stopping.is_set():
            self.node.held.add(self.name)
            self.node.failures.append(f"{self.name} has exited or failed its liveness probe:\n{container.log()}")
        self.is_ready = False
        exit_code = container.stop(self._signal, self.spec.get("terminationGracePeriodSeconds", 30))
        network.publish(host, None)
        network.detach(namespace)
        self.exit_code = exit_code

    def _probe(self, container: Container) -> None:
        probes = {kind: self.definition[kind] for kind in ("readinessProbe", "livenessProbe") if self.is_server}
        ports = {port["name"]: port["containerPort"] for port in self.definition.get("ports", [])}
        due, failures = dict.fromkeys(probes, time.monotonic() + 0.5), dict.fromkeys(probes, 0)
        while container.process.poll() is None and not self._stopping.wait(0.05):
            for kind, probe in probes.items():
                if time.monotonic() < due[kind]:
                    continue
                due[kind] = time.monotonic() + probe["periodSeconds"]
                url = f"http://{self.address}:{ports[probe['httpGet']['port']]}{probe['httpGet']['path']}"
                try:
                    HTTP.open(url, timeout=probe["timeoutSeconds"]).close()
                    failures[kind] = 0
                except OSError:
                    failures[kind] += 1
                has_failed = failures[kind] >= probe["failureThreshold"]
                if kind == "readinessProbe":
                    is_ready = failures[kind] == 0 or self.is_ready and not has_failed
                    self.is_ready = is_ready and not self._stopping.is_set()
                elif has_failed:
                    return

    def _container_spec(self, namespace: str) -> Spec:
        env = {"PATH": self.node.path}

        def expand(text: str) -> str:
            return re.sub(r"\$\((\w+)\)", lambda match: env.get(match[1], match[0]), text)

        for variable in self.definition["env"]:
            if "valueFrom" not in variable:
                env[variable["name"]] = expand(variable["value"])
                continue
            ((source, reference),) = variable["valueFrom"].items()
            kind = {"secretKeyRef": "Secret", "configMapKeyRef": "ConfigMap"}[source]
            env[variable["name"]] = decoded(self._read(kind, reference["name"]))[reference["key"]]
        args = [expand(word) for word in self.definition["command"] + self.definition.get("args", [])]
        context = self.spec["securityContext"]
        spec = Spec(self.node.image, self.name, namespace, args, env, (context["runAsUser"], context["runAsGroup"]))
        spec.is_read_only = self.definition["securityContext"]["readOnlyRootFilesystem"]
        volumes = {volume["name"]: volume for volume in self.spec.get("volumes", [])}
        for mount in self.definition.get("volumeMounts", []):
            spec.mounts[mount["mountPath"]] = self._volume(volumes[mount["name"]], context["fsGroup"])
        self.mounts = spec.mounts
        return spec

    def _volume(self, volume: Object, group: int) -> pathlib.Path:
        if "persistentVolumeClaim" in volume:
            path = self.node.claim(volume["persistentVolumeClaim"]["claimName"])
            path.mkdir(parents=True, exist_ok=True)
        else:
            path = pathlib.Path(tempfile.mkdtemp(dir=self.node.folder))
        os.chown(path, 0, group)
        path.chmod(0o2775)
        if "secret" in volume:
            project(path, decoded(self._read("Secret", volume["secret"]["secretName"])))
        return path


def project(volume: pathlib.Path, files: dict[str, str]) -> None:
    """Writes or replaces the files of a secret at once, with the kubelet's layout."""
    version = volume / f"..{time.time_ns()}"
    version.mkdir()
    for name, text in files.items():
        (version / name).write_text(text)
        if not (volume / name).is_symlink():
            (volume / name).symlink_to(f"..data/{name}")
    (volume / "..new").symlink_to(version.name)
    (volume / "..new").replace(volume / "..data")
