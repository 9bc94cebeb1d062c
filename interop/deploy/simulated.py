"""Plays Helm's hooks and the controllers of StatefulSets and Jobs, on the output of `helm template`."""

import copy
import itertools
import json
import time

import yaml  # type: ignore[import-untyped]
from network import in_background, run, wait_until
from node import NAMESPACE, Node, Object, Pod
from peers import ROOT

CHART = ROOT / "deploy/helm/oxkeeper"
RELEASE = "zk"
REQUIRED = {"image": {"repository": "oxkeeper"}, "fullnameOverride": RELEASE}


def render(values: Object) -> list[Object]:
    text = run("helm", "template", RELEASE, CHART, "-n", NAMESPACE, "-f", "-", text=json.dumps(REQUIRED | values))
    return [document for document in yaml.safe_load_all(text) if document]


class SimulatedCluster:
    def __init__(self, node: Node) -> None:
        self.node = node
        self._objects: dict[tuple[str, str], Object] = {}
        self._revisions: list[Object] = []
        self._numbers = itertools.count()
        in_background(self._control)

    def read(self, kind: str, name: str) -> Object | None:
        return self._objects.get((kind, name))

    def create(self, manifest: Object) -> None:
        self._objects[manifest["kind"], manifest["metadata"]["name"]] = manifest

    def upgrade(self, values: Object) -> None:
        self._release("upgrade" if self._revisions else "install", values)

    def roll_back(self) -> None:
        self._release("rollback", self._revisions[-2])

    def uninstall(self) -> None:
        del self._objects["StatefulSet", RELEASE]
        self._revisions.clear()

    def run_cron_job(self, name: str) -> None:
        self._run_job(name, self._objects["CronJob", name]["spec"]["jobTemplate"]["spec"])

    def is_rolled_out(self) -> bool:
        spec, pods = self._objects["StatefulSet", RELEASE]["spec"], self.node.servers().values()
        is_current = all(pod.is_ready and pod.manifest["template"] == spec["template"] for pod in pods)
        return is_current and len(pods) == spec["replicas"]

    def _release(self, action: str, values: Object) -> None:
        def hooks(manifest: Object) -> str:
            return manifest["metadata"].get("annotations", {}).get("helm.sh/hook", "")

        def weight(hook: Object) -> int:
            return int(hook["metadata"]["annotations"].get("helm.sh/hook-weight", 0))

        def run_hooks(event: str) -> None:
            for job in sorted((it for it in manifests if event in hooks(it).split(",")), key=weight):
                self._run_job(job["metadata"]["name"], job["spec"])

        manifests = render(values)
        run_hooks(f"pre-{action}")
        for manifest in manifests:
            # `lookup` keeps the password, but finds nothing in `helm template`.
            is_kept = manifest["kind"] == "Secret" and self.read("Secret", manifest["metadata"]["name"])
            if not hooks(manifest) and not is_kept:
                self.create(manifest)
        self._revisions.append(values)
        run_hooks(f"post-{action}")

    def _run_job(self, name: str, job: Object) -> None:
        for _ in range(job["backoffLimit"] + 1):
            manifest = {"metadata": {"name": f"{name}-{next(self._numbers)}"}, "spec": job["template"]["spec"]}
            pod = Pod(self.node, manifest, self.read)
            wait_until(f"the job {name} ends", pod.has_ended)
            if pod.exit_code == 0:
                return
        raise RuntimeError(f"the job {name} has failed: {pod.container and pod.container.log()}")

    def _control(self) -> None:
        while True:
            for name, pod in self.node.servers().items():
                if pod.has_ended():
                    del self.node.pods[name]
            self._reconcile(self.read("StatefulSet", RELEASE))
            time.sleep(0.05)

    def _reconcile(self, stateful_set: Object | None) -> None:
        """With the policy Parallel, pods are created and deleted at once. Only an update waits."""
        spec: Object = stateful_set["spec"] if stateful_set else {"replicas": 0}
        names = [f"{RELEASE}-{ordinal}" for ordinal in range(spec["replicas"])]
        for name, pod in self.node.servers().items():
            if name not in names:
                pod.stop()
        for name in names:
            if name not in self.node.pods:
                assert spec["podManagementPolicy"] == "Parallel"
                pod_spec = copy.deepcopy(spec["template"]["spec"]) | {"subdomain": spec["serviceName"]}
                for claim in (template["metadata"]["name"] for template in spec["volumeClaimTemplates"]):
                    volume = {"name": claim, "persistentVolumeClaim": {"claimName": f"{claim}-{name}"}}
                    pod_spec["volumes"].append(volume)
                Pod(self.node, {"metadata": {"name": name}, "spec": pod_spec, "template": spec["template"]}, self.read)
        for pod in (self.node.pods[name] for name in reversed(names)):
            if pod.manifest["template"] != spec["template"]:
                pod.stop()
            if not pod.is_ready:
                break
