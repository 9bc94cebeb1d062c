"""Helm, etcd, kube-apiserver and kube-controller-manager, on loopback. Their pods run on our node."""

import json
import os
import secrets
import ssl
import subprocess
import time
import urllib.error
import urllib.request

from network import in_background, run, wait_until
from node import NAMESPACE, Node, Object, Pod
from simulated import CHART, RELEASE, REQUIRED

SERVER = "https://127.0.0.1:6443"
ETCD = "http://127.0.0.1:2379"
CORE = f"/api/v1/namespaces/{NAMESPACE}"
CONTROLLERS = "statefulset,job,garbagecollector,serviceaccount,disruption"


class RealCluster:
    def __init__(self, node: Node) -> None:
        self.node, self._token = node, secrets.token_hex()
        self._start()
        # The API server refuses a pod that does not meet the restricted standard.
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        self._request("POST", "/api/v1/namespaces", {"metadata": {"name": NAMESPACE, "labels": labels}})
        wait_until("the controllers run", lambda: self.read("ServiceAccount", "default"))
        in_background(self._sync_pods)

    def _start(self) -> None:
        folder = self.node.folder / "control"
        folder.mkdir()
        key, certificate, config = folder / "key.pem", folder / "certificate.pem", folder / "kubeconfig"
        run(*"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName=IP:127.0.0.1".split(),
            "-keyout", key, "-out", certificate)  # fmt: skip
        (folder / "tokens").write_text(f"{self._token},admin,admin,system:masters\n")
        settings = {
            "clusters": [{"name": "test", "cluster": {"server": SERVER, "certificate-authority": str(certificate)}}],
            "users": [{"name": "test", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}],
            "current-context": "test",
        }
        config.write_text(json.dumps(settings))
        os.environ["KUBECONFIG"] = str(config)
        https = urllib.request.HTTPSHandler(context=ssl.create_default_context(cafile=certificate))
        self._https = urllib.request.build_opener(urllib.request.ProxyHandler({}), https)

        def spawn(program: str, options: str) -> None:
            (self.node.folder / program).mkdir()
            with (self.node.folder / program / "log").open("w") as log:
                subprocess.Popen([program, *options.split()], cwd=folder, stdout=log, stderr=log)

        spawn("etcd", f"--data-dir=etcd --listen-client-urls={ETCD} --advertise-client-urls={ETCD}")
        spawn(
            "kube-apiserver",
            f"--etcd-servers={ETCD} --bind-address=127.0.0.1 --advertise-address=127.0.0.1 "
            "--endpoint-reconciler-type=none --service-cluster-ip-range=10.78.0.0/24 --token-auth-file=tokens "
            "--tls-cert-file=certificate.pem --tls-private-key-file=key.pem --service-account-issuer=test "
            "--service-account-key-file=key.pem --service-account-signing-key-file=key.pem "
            "--disable-admission-plugins=StorageObjectInUseProtection",
        )
        probe = ["kubectl", "get", "--raw", "/readyz"]
        wait_until("the API server runs", lambda: subprocess.run(probe, capture_output=True).returncode == 0)
        options = f"--kubeconfig=kubeconfig --controllers={CONTROLLERS} --leader-elect=false --secure-port=0"
        spawn("kube-controller-manager", options)

    def _request(self, method: str, path: str, body: Object | None = None) -> Object:
        """Empty if the object is missing or has been replaced."""
        kind = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"}
        request = urllib.request.Request(SERVER + path, json.dumps(body).encode() if body else None, headers)
        request.method = method
        try:
            with self._https.open(request, timeout=60) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            if error.code in (404, 409):
                return {}
            raise RuntimeError(f"{method} {path}: {error.read().decode()}") from error

    def read(self, kind: str, name: str) -> Object | None:
        return self._request("GET", f"{CORE}/{kind.lower()}s/{name}") or None

    def create(self, manifest: Object) -> None:
        run("kubectl", "apply", "-f", "-", text=json.dumps(manifest))

    def upgrade(self, values: Object) -> None:
        run("helm", "upgrade", "--install", RELEASE, CHART, "-f", "-", text=json.dumps(REQUIRED | values))

    def roll_back(self) -> None:
        run("helm", "rollback", RELEASE)

    def uninstall(self) -> None:
        run("helm", "uninstall", RELEASE)

    def run_cron_job(self, name: str) -> None:
        run("kubectl", "create", "job", "now", f"--from=cronjob/{name}")
        run("kubectl", "wait", "--for=condition=complete", "--timeout=180s", "job/now")
        run("kubectl", "delete", "job", "now")

    def is_rolled_out(self) -> bool:
        found = self._request("GET", f"/apis/apps/v1/namespaces/{NAMESPACE}/statefulsets/{RELEASE}")
        status, pods = found["status"], self.node.servers().values()
        counts = {status.get(name) for name in ("replicas", "readyReplicas", "updatedReplicas")} | {len(pods)}
        is_seen = status.get("observedGeneration") == found["metadata"]["generation"]
        return is_seen and counts == {found["spec"]["replicas"]} and all(pod.is_ready for pod in pods)

    def _sync_pods(self) -> None:
        while True:
            for manifest in self._request("GET", f"{CORE}/pods")["items"]:
                self._sync(manifest)
            time.sleep(0.3)

    def _sync(self, manifest: Object) -> None:
        metadata = manifest["metadata"]
        name, path = metadata["name"], f"{CORE}/pods/{metadata['name']}"
        if "nodeName" not in manifest["spec"]:
            self._request("POST", f"{path}/binding", {"metadata": {"name": name}, "target": {"name": "node"}})
            return
        pod = self.node.pods.get(name)
        is_deleted = "deletionTimestamp" in metadata
        if pod and (is_deleted or pod.manifest["metadata"]["uid"] != metadata["uid"]):
            pod.stop()
            if not pod.has_ended():
                return
            del self.node.pods[name]
            pod = None
        if is_deleted or pod and pod.is_server and pod.has_ended():
            self._request("DELETE", path, {"gracePeriodSeconds": 0, "preconditions": {"uid": metadata["uid"]}})
            return
        pod = pod or Pod(self.node, manifest, self.read)
        phase = "Running" if pod.exit_code is None else "Failed" if pod.exit_code else "Succeeded"
        ready = {"type": "Ready", "status": str(pod.is_ready)}
        known = [condition["status"] for condition in manifest["status"].get("conditions", [])]
        if (manifest["status"]["phase"], known) != (phase, [ready["status"]]):
            ready["lastTransitionTime"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            self._request("PATCH", f"{path}/status", {"status": {"phase": phase, "conditions": [ready]}})
