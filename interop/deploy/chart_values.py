"""Each value of the Helm chart takes effect or is refused. This only renders; chart.py calls it."""

import json
import pathlib
import shutil
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import yaml  # type: ignore[import-untyped]
from network import run
from node import Object
from simulated import CHART

DEFAULTS = yaml.safe_load((CHART / "values.yaml").read_text())
DIGEST = "sha256:" + "ab" * 32
IDS = {"runAsUser", "runAsGroup", "fsGroup"}
# With a password of its own, the output is the same each time.
REQUIRED = "image: {repository: old.example/team/ox}\nauth: {existingSecret: super}\n"
BACKUP = "--set=backup.enabled=true,backup.to=s3://bucket/zk"


class Rendered:
    """`values` is the text of a file, so that Helm's own YAML parser reads it."""

    def __init__(self, values: str = "", *flags: str, chart: pathlib.Path = CHART) -> None:
        with tempfile.NamedTemporaryFile("w") as required:
            required.write(REQUIRED if chart == CHART else json.dumps({"oxkeeper": yaml.safe_load(REQUIRED)}))
            required.flush()
            self.text = run("helm", "template", "zk", chart, "-f", required.name, "-f", "-", *flags, text=values)
        self._objects = [it for it in yaml.load_all(self.text, yaml.CSafeLoader) if it]

    def specs(self, kind: str) -> list[Object]:
        return [it["spec"] for it in self._objects if it["kind"] == kind]

    def pods(self) -> list[Object]:
        """The server is the first, and the backup job the last."""
        backups = [it["jobTemplate"]["spec"] for it in self.specs("CronJob")]
        return [it["template"]["spec"] for it in self.specs("StatefulSet") + self.specs("Job") + backups]

    def hooks(self, event: str) -> set[str]:
        jobs = [it["metadata"] for it in self._objects if it["kind"] == "Job"]
        return {job["name"] for job in jobs if event in job["annotations"]["helm.sh/hook"].split(",")}

    def settings(self) -> dict[str, str]:
        (text,) = (it["value"] for it in self.pods()[0]["containers"][0]["env"] if it["name"] == "ZOO_CFG_EXTRA")
        pairs = [word.split("=", 1) for word in text.split()]
        assert len(pairs) == len(dict(pairs)), text
        return dict(pairs)

    def images(self) -> set[str]:
        return {pod["containers"][0]["image"] for pod in self.pods()}

    def storage_class(self) -> str | None:
        return self.specs("StatefulSet")[0]["volumeClaimTemplates"][0]["spec"].get("storageClassName")


def expect_settings(rendered: Rendered, expected: dict[str, str | None]) -> None:
    settings = rendered.settings()
    found = {key: settings.get(key) for key in expected}
    assert found == expected, found


def defaults_give_way() -> None:
    """This also keeps the defaults in _settings.tpl equal to those in values.yaml."""
    keys = DEFAULTS["config"]
    expect_settings(Rendered(), {key: str(value) for key, value in keys.items()})
    nested = ",".join(f"config.{key}=24" for key in keys)
    for flag in ("--set", "--set-string"):
        expect_settings(Rendered("", flag, nested), dict.fromkeys(keys, "24"))
    expect_settings(Rendered(json.dumps({"config": dict.fromkeys(keys, 24)})), dict.fromkeys(keys, "24"))
    expect_settings(Rendered("", "--set", nested.replace("=24", "=null")), dict.fromkeys(keys))
    expect_settings(Rendered(json.dumps({"config": dict.fromkeys(keys)})), dict.fromkeys(keys))
    variables = [{"name": f"ZOO_CFG_{key}", "value": "24"} for key in keys]
    expect_settings(Rendered(json.dumps({"extraEnv": variables})), dict.fromkeys(keys))
    others = """extraEnv:
      - {name: ZOO_TICK_TIME, value: "3000"}
      - {name: ZOOKEEPER_INIT_LIMIT, valueFrom: {configMapKeyRef: {name: a, key: b}}}
      - {name: JVMFLAGS, value: -Dzookeeper.4lw.commands.whitelist=* -Dzookeeper.syncLimit=1}
      - {name: ZOO_RECONFIG_ENABLED, value: "yes"}"""
    replaced = dict.fromkeys(("tickTime", "initLimit", "4lw.commands.whitelist"))
    expect_settings(Rendered(others), replaced | {"syncLimit": "5", "reconfigEnabled": "true"})
    expect_settings(Rendered("config: {a.b: null, a: {b: 1}}"), {"a.b": "1"})


def spellings() -> None:
    cases = {
        "skipACL": ("yes", "yes"),
        "forceSync": ("off", "no"),
        "leaderServes": ('"False"', "no"),
        "audit.enable": ('"yes"', "true"),
        "syncEnabled": ("no", "false"),
        "console.threshold": ("OFF", "off"),
        "ssl.keyStore.password": ('"no"', "no"),
        "ssl.trustStore.password": ("a$$b", "a$$$$b"),
        "jute.maxbuffer": ("10485760", "10485760"),
        "snapSizeLimitInKb": ("8589934592", "8589934592"),
        "snapshotSizeFactor": ("0.5", "0.5"),
        "maxClientCnxns": ("0", "0"),
        "clientPortListenBacklog": ("512", "512"),
        "snapshot.compression.method": ('""', ""),
        "4lw.commands.whitelist": ("[srvr, mntr]", "srvr,mntr"),
        "ssl.enabledProtocols": ('"TLSv1.2,\\n TLSv1.3\\n"', "TLSv1.2,TLSv1.3"),
    }
    values = "config:\n" + "".join(f"  {key}: {given}\n" for key, (given, _) in cases.items())
    expect_settings(Rendered(values), {key: text for key, (_, text) in cases.items()})
    for flag in ("--set", "--set-string"):
        rendered = Rendered("", flag, "config.jute.maxbuffer=10485760,config.skipACL=true,config.a.b={x,y}")
        expect_settings(rendered, {"jute.maxbuffer": "10485760", "skipACL": "yes", "a.b": "x,y"})


def ports_follow_settings() -> None:
    text = Rendered("{tls: {existingSecret: a}, config: {secureClientPort: 3181, metricsProvider.httpPort: 9141}}").text
    assert "2281" not in text and "7000" not in text, text
    assert text.count("ort: 3181") == text.count("ort: 9141") == 3, text
    variables = {"ZOOKEEPER_SECURE_CLIENT_PORT": "3181", "ZOO_CFG_metricsProvider_httpPort": "9141"}
    text = Rendered(json.dumps({"extraEnv": [{"name": name, "value": it} for name, it in variables.items()]})).text
    assert text.count("ort: 3181") == text.count("ort: 9141") == 3, text


def images() -> None:
    for flags, image in [
        (f"image.digest={DIGEST}", f"old.example/team/ox@{DIGEST}"),
        (f"image.digest={DIGEST},image.tag=20260101", f"old.example/team/ox:20260101@{DIGEST}"),
        (f"image.tag=1@{DIGEST}", f"old.example/team/ox:1@{DIGEST}"),
        ("image.tag=1,global.imageRegistry=new:5000/", "new:5000/team/ox:1"),
        ("image.tag=1,global.imageRegistry=new.example,image.repository=team/ox", "new.example/team/ox:1"),
        ("image.tag=1,global.imageRegistry=old.example/team", "old.example/team/ox:1"),
    ]:
        assert Rendered("", BACKUP, "--set", flags).images() == {image}, flags
    pods = Rendered("{global: {imagePullSecrets: [a, {name: b}]}, image: {pullSecrets: [b, c]}}", BACKUP).pods()
    assert [pod["imagePullSecrets"] for pod in pods] == [[{"name": name} for name in "abc"]] * 5


def storage_classes() -> None:
    for flags, name in [
        ("global.storageClass=", None),
        ("global.defaultStorageClass=a", "a"),
        ("global.defaultStorageClass=a,global.storageClass=b", "b"),
        ("global.defaultStorageClass=a,persistence.storageClass=c", "c"),
        ("persistence.storageClass=-", ""),
    ]:
        assert Rendered("", "--set", flags).storage_class() == name, flags


def assigned_user() -> None:
    mode, api = "--set=global.compatibility.openshift.adaptSecurityContext=", "--api-versions=security.openshift.io/v1"
    nulls = "--set=" + ",".join(f"podSecurityContext.{key}=null" for key in IDS)
    for flags, ids in [
        ([mode + "force"], set()),
        ([mode + "auto", api], set()),
        ([nulls], set()),
        ([mode + "auto"], IDS),
        ([api], IDS),
    ]:
        contexts = [pod["securityContext"] for pod in Rendered("", BACKUP, *flags).pods()]
        assert [(IDS & it.keys(), it["runAsNonRoot"]) for it in contexts] == [(ids, True)] * 5, flags


def backup_job() -> None:
    volume, mount = {"name": "nfs", "nfs": {"server": "a", "path": "/"}}, {"name": "nfs", "mountPath": "/mnt/"}
    values = {"enabled": True, "to": "/mnt/zk", "extraVolumes": [volume], "extraVolumeMounts": [mount]}
    rendered = Rendered(json.dumps({"backup": values | {"activeDeadlineSeconds": 2592000}}))
    pod = rendered.pods()[-1]
    assert volume in pod["volumes"] and mount in pod["containers"][0]["volumeMounts"], pod
    assert rendered.specs("CronJob")[0]["jobTemplate"]["spec"]["activeDeadlineSeconds"] == 2592000
    assert "activeDeadlineSeconds" not in Rendered("backup: {activeDeadlineSeconds: 0}", BACKUP).text


def required_anti_affinity() -> None:
    affinity = Rendered("{antiAffinity: required, affinity: {nodeAffinity: {}}}").pods()[0]["affinity"]
    assert "nodeAffinity" in affinity and affinity["podAntiAffinity"]["requiredDuringSchedulingIgnoredDuringExecution"]


def subchart() -> None:
    with tempfile.TemporaryDirectory() as folder:
        parent = pathlib.Path(folder)
        shutil.copytree(CHART, parent / "charts/oxkeeper")
        dependency = {"name": "oxkeeper", "version": "*", "condition": "oxkeeper.enabled"}
        metadata = {"apiVersion": "v2", "name": "site", "version": "1.0.0", "dependencies": [dependency]}
        (parent / "Chart.yaml").write_text(json.dumps(metadata))
        (parent / "values.yaml").write_text("global: {site: {a: 1}, compatibility: v1, storageClass: shared}")
        rendered = Rendered("oxkeeper: {enabled: true, config: {autopurge: {purgeInterval: 24}}}", chart=parent)
        assert rendered.storage_class() == "shared"
        expect_settings(rendered, {"autopurge.purgeInterval": "24"})
        assert Rendered("oxkeeper: {persistence: {storageClass: own}}", chart=parent).storage_class() == "own"
        assert not Rendered("oxkeeper: {enabled: false}", chart=parent).pods()


def leaves(values: Object, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Any]]:
    """The maps that the chart passes on as a whole count as one value."""
    for key, value in values.items():
        if isinstance(value, dict) and value and key not in ("config", "resources", "podSecurityContext"):
            yield from leaves(value, (*path, key))
        else:
            yield (*path, key), value


def health_check() -> None:
    health = "zk-oxkeeper-health"
    # That is what --reuse-values makes of a release that has neither value.
    reused = Rendered("memberJobs: {skipHealthCheck: null, healthTimeoutSeconds: null}")
    assert reused.text == Rendered().text
    assert health in reused.hooks("pre-upgrade") - reused.hooks("pre-rollback")
    for values in ("replicaCount: 1", "memberJobs: {skipHealthCheck: true}"):
        assert Rendered(values).hooks("pre-upgrade") == {"zk-oxkeeper-shrink"}, values


def every_value_renders() -> None:
    peers: list[Object] = [{"podSelector": {}}]
    others: Object = {
        "global": {"imageRegistry": "other"},
        "digest": DIGEST,
        "pullPolicy": "Never",
        "pullSecrets": ["other"],
        "console": "read-write",
        "clientAuth": "want",
        "size": "1Ti",
        "resources": {"limits": {"cpu": 7}},
        "antiAffinity": "required",
        "affinity": {"nodeAffinity": {}},
        "topologySpreadConstraints": [{"maxSkew": 1}],
        "tolerations": [{"key": "other"}],
        "podSecurityContext": {"fsGroup": 7},
        "extraEnv": [{"name": "other"}],
        "extraVolumes": [{"name": "other"}],
        "extraVolumeMounts": [{"name": "other", "mountPath": "/other"}],
        "type": "NodePort",
        "to": "s3://other",
        "keep": "1d",
    } | dict.fromkeys(("clientsFrom", "metricsFrom", "adminFrom"), peers)
    base = "{tls: {existingSecret: keys}, backup: {enabled: true, to: 's3://bucket/zk'}}"
    unchanged = Rendered(base).text
    assert unchanged == Rendered(base).text
    for path, default in leaves(DEFAULTS | {"backup": DEFAULTS["backup"] | {"enabled": True}}):
        by_type = {bool: not default, int: 7, str: "other", dict: {"other": "other"}}
        value = others[path[-1]] if path[-1] in others else by_type[type(default)]
        flag = f"--set-json={'.'.join(path)}={json.dumps(value)}"
        assert Rendered(base, flag).text != unchanged, f"{flag} has no effect"


def harmless_values() -> None:
    Rendered("""
      extraVolumeMounts: [{name: log, mountPath: /log}]
      extraVolumes: [{name: log, hostPath: {path: /log}}]
      extraEnv:
        - {name: ZOO_DATA_DIR, value: /data/data}
        - {name: ZOO_DATA_LOG_DIR, value: /log/zk}
        - {name: ZOO_PORT_NUMBER, value: "2181"}
        - {name: ZOO_ENABLE_ADMIN_SERVER, value: "yes"}""")
    for keep in ("1w 2days", "1.5h", "604800", ""):
        Rendered(f"backup: {{keep: '{keep}'}}", BACKUP)
    assert Rendered(f"image: {{repository: 'a:1@sha256', tag: {DIGEST[7:]}}}").images() == {f"a:1@{DIGEST}"}
    assert 'name: "no"' in Rendered("fullnameOverride: 'no'").text
    rendered = Rendered("config: {zookeeper.forceSync: no, zookeeper.tickTime: 5, 4lw.commands.whitelist: []}")
    expect_settings(rendered, {"forceSync": "no", "tickTime": "5", "4lw.commands.whitelist": "srvr"})


def refusals() -> None:
    scratch = "extraVolumes: [{name: a, emptyDir: {}}], extraVolumeMounts: [{name: a, mountPath: %s}]"
    for values, reason in [
        ("image: {repository: ''}", "image.repository is required"),
        ("image: {repository: 'ox:1'}", "move it to image.tag"),
        ("image: {digest: latest}", "digest"),
        (f"image: {{digest: '{DIGEST}', tag: '1@{DIGEST}'}}", "has a digest too"),
        ("replicas: 5", "replicas"),
        ("replicaCount: null", "replicaCount"),
        ("enabled: false", "needs a parent chart"),
        ("config: {reconfigEnabled: false}", "is set by the chart"),
        ("config: {admin: {serverPort: 1}}", "config.admin.serverPort is set by the chart"),
        ("config: {DigestAuthenticationProvider.superDigest: a}", "auth.existingSecret"),
        ("config: {autopurge.purgeInterval: 2, autopurge: {purgeInterval: 3}}", "has two values"),
        ("config: {skipACL: maybe}", "config.skipACL must be yes or no"),
        ("config: {oxkeeper.console: on}", "config.oxkeeper.console cannot be"),
        ("config: {a: 'CN=a, OU=b'}", "ZOO_CFG_a"),
        ('config: {a: "1\\nclientPort=1"}', "line break"),
        ("config: {a: {b c: 1}}", "b c"),
        ("config: {a: [{b: 1}]}", "/config/a"),
        ("config: {a: 123456789012345678901}", "put it in quotes"),
        ("{console: off, config: {oxkeeper.console: read-write}}", "contradicts console"),
        ("{tls: {existingSecret: a}, config: {ssl.clientAuth: none}}", "set tls.clientAuth"),
        ("{config: {tickTime: 1}, extraEnv: [{name: ZOO_TICK_TIME, value: '2'}]}", "no effect on tickTime"),
        ("extraEnv: [{name: ZOO_STANDALONE_ENABLED, value: 'true'}]", "no effect on standaloneEnabled"),
        ("extraEnv: [{name: ZOO_CFG_EXTRA, value: a=b}]", "move its entries to config"),
        ("extraEnv: [{name: a, vaule: b}]", "vaule"),
        ("extraVolumes: [{name: data}]", "rename it"),
        ("extraVolumes: [{name: a, configmap: {}}]", "configmap"),
        ("podLabels: {app.kubernetes.io/name: a}", "selects its pods"),
        ("podSecurityContext: {enabled: false}", "enabled"),
        ("resources: {limit: {}}", "limit"),
        ("networkPolicy: {adminFrom: [{podSelector: {app: a}}]}", "/adminFrom/0/podSelector"),
        ("global: {storageclass: a}", "global.storageclass is unknown"),
        ("global: {storageClass: [a]}", "must be a string"),
        ("global: {compatibility: {openshift: {adaptSecurityContext: always}}}", "auto, force or disabled"),
        ("{global: {storageClass: a}, persistence: {storageClass: b}}", "contradicts"),
        ("backup: {enabled: true}", "backup.to must be"),
        ("backup: {enabled: true, to: /backup/../tmp, existingClaim: a}", "backup.to must be"),
        ("backup: {enabled: true, to: /ab, extraVolumeMounts: [{name: a, mountPath: /a}]}", "backup.to must be"),
        (f"backup: {{enabled: true, to: /a, {scratch % '/a'}}}", "outlasts the pod"),
        (f"{{{scratch % '/data/version-2'}}}", "would hide the data"),
        (f"{{{scratch % '/a'}, extraEnv: [{{name: ZOO_DATA_LOG_DIR, value: /a}}]}}", "outlasts the pod"),
        ("extraEnv: [{name: ZOO_CFG_dataDir, value: /data/../tmp}]", "outlasts the pod"),
        ("extraEnv: [{name: ZOO_DATA_LOG_DIR, value: ''}]", "outlasts the pod"),
        ("extraEnv: [{name: ZOO_ENABLE_ADMIN_SERVER, value: 'no'}]", "would break the probes"),
        ("extraEnv: [{name: JVMFLAGS, value: -Dzookeeper.admin.serverPort=1}]", "would break the probes"),
        ("extraEnv: [{name: ZOOKEEPER_CLIENT_PORT, value: '2182'}]", "would break the probes"),
        ("extraEnv: [{name: ZOO_MY_ID, value: '1'}]", "the same id"),
        ("{auth: {existingSecret: ''}, extraEnv: [{name: ZOO_SUPER_PASSWORD, value: a}]}", "the jobs would not get"),
        ("config: {oxkeeper.admin.superUserOnly: no}", "would break"),
        ("config: {zookeeper.admin.serverPort: 1}", "is set by the chart"),
        ("config: {jute.maxbuffer: 10Mi}", "without a unit"),
        ("config: {metricsProvider.httpPort: 8080}", "must differ"),
        ("config: {ssl.keyStore.password: 'a, b'}", "has a blank"),
        ("{config: {admin.snapshot.enabled: no}, backup: {enabled: true, to: 's3://a'}}", "would break backups"),
        ("backup: {enabled: true, to: 's3://a', keep: '7'}", "backup.keep must be"),
        ("backup: {enabled: true, to: 's3://a', keep: 7D}", "backup.keep must be"),
        ("networkPolicy: {enabled: null}", "enabled"),
        ("tls: null", "missing property 'tls'"),
        ("resources: {limits: {memory: 512m}}", "/limits/memory"),
        ("podSecurityContext: {runAsUser: 0}", "runAsNonRoot=false"),
        (f"image: {{tag: '{DIGEST}'}}", "move it to image.digest"),
        ("global: {imageRegistry: 'https://a'}", "remove the scheme"),
    ]:
        try:
            Rendered(values)
        except RuntimeError as error:
            assert reason in str(error), error
        else:
            raise AssertionError(f"{values} was accepted")


def check_all() -> None:
    checks = [every_value_renders, refusals, defaults_give_way, spellings, ports_follow_settings, images, health_check]
    checks += [storage_classes, assigned_user, backup_job, required_anti_affinity, subchart, harmless_values]
    with ThreadPoolExecutor(2) as pool:
        for result in [pool.submit(check) for check in checks]:
            result.result()
