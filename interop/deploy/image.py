"""Unpacks the image, and runs it as compose files for it and for the three other images do."""

import json
import os
import pathlib
import shutil
import sys
import tempfile
from signal import SIGKILL, SIGTERM

from container import Container, Spec, print_logs
from network import Network, run, wait_until
from peers import ROOT


class Engine:
    """What Docker does with the image's configuration."""

    def __init__(self, archive: str, folder: pathlib.Path) -> None:
        self.folder, self.network, self.image = folder, Network(), folder / "bundle/rootfs"
        layout = folder / "layout"
        layout.mkdir()
        run("tar", "-xf", archive, "-C", layout)
        # The entry that `docker load` reads, and then the one of the OCI format.
        (docker,) = json.loads((layout / "manifest.json").read_text())
        assert all((layout / layer).is_file() for layer in docker["Layers"])
        self.config = json.loads((layout / docker["Config"]).read_text())["config"]
        run("umoci", "unpack", "--image", f"{layout}:{docker['RepoTags'][0].split(':')[1]}", folder / "bundle")

    def volume(self, name: str, like: str) -> pathlib.Path:
        """A named volume, which begins as a copy of its mount point."""
        path = self.folder / f"volume-{name}"
        if not path.exists():
            shutil.copytree(self.image / like.lstrip("/"), path)
        return path

    def start(
        self, name: str, env: dict[str, str], mounts: dict[str, pathlib.Path], user: str = "", command: str = ""
    ) -> Container:
        root = pathlib.Path(tempfile.mkdtemp(dir=self.folder)) / "root"
        run("cp", "-al", self.image, root)
        anonymous = {at: self.volume(f"{os.urandom(32).hex()}/_data", at) for at in self.config["Volumes"]}
        namespace, address = self.network.attach(name)
        self.network.publish(name, address)
        # Without a group, the user gets those that the image lists it in.
        uid, _, gid = (user or self.config["User"]).partition(":")
        listed = [line.split(":") for line in (root / "etc/group").read_text().splitlines()]
        groups = [] if gid else [it[2] for it in listed if "zookeeper" in it[3].split(",")]
        args = self.config["Entrypoint"] + (command.split() or self.config["Cmd"])
        env = dict(entry.split("=", 1) for entry in self.config["Env"]) | env
        spec = Spec(root, name, namespace, args, env, (int(uid), int(gid or uid)), self.config["WorkingDir"])
        spec.groups = groups
        spec.mounts = anonymous | mounts
        return Container(spec, self.folder)

    def wait_healthy(self, container: Container, test: list[str] | None = None) -> None:
        def is_healthy() -> bool:
            assert container.process.poll() is None, container.log()
            return container.execute(*(test or self.config["Healthcheck"]["Test"])[1:])[0] == 0

        wait_until(f"{container.name} is healthy", is_healthy)


def expect(container: Container, script: str, text: str = "") -> None:
    code, output = container.execute("sh", "-c", script)
    assert code == 0 and text in output, f"{script}: {code}, {output}"


def stop(container: Container) -> None:
    assert container.stop(SIGTERM, 60) == 0 and "Exiting normally" in container.log(), container.log()


def our_compose_file(engine: Engine) -> None:
    os.environ["ZOO_SUPER_PASSWORD"] = "secret"
    rendered = run("docker-compose", "-f", ROOT / "deploy/compose.yaml", "config", "--format", "json")
    servers = []
    for name, service in json.loads(rendered)["services"].items():
        mounts = {it["target"]: engine.volume(it["source"], it["target"]) for it in service["volumes"]}
        servers.append(engine.start(name, service["environment"], mounts))
        if len(servers) == 1:
            engine.wait_healthy(servers[0])
            assert servers[0].execute(*service["healthcheck"]["test"][1:])[0] != 0, "it has no quorum"
    for server in servers:
        engine.wait_healthy(server, service["healthcheck"]["test"])
    expect(servers[0], "zkCli.sh -server zk2:2181 create /a b && bin/zkCli.sh -server zk3:2181 stat /", "numChildren")
    expect(servers[0], "oxkeeper backup --to /tmp/backup --admin zk2:8080", "Restorable")
    expect(servers[0], "! oxkeeper member transfer-leader 2 --admin zk2:8080 --auth digest:made:up", "403")
    expect(servers[0], "grep ^Uid: /proc/1/status; grep -q CERTIFICATE /etc/ssl/certs/ca-certificates.crt", "1000")
    for server in servers:
        engine.wait_healthy(server)
        stop(server)


def official_with_a_directory_of_root(engine: Engine) -> None:
    mounts = {"/data": engine.folder / "directory"}
    mounts["/data"].mkdir()
    env = {"ZOO_MY_ID": "1", "ZOO_4LW_COMMANDS_WHITELIST": "ruok"}
    refused = engine.start("zoo", env, mounts)
    assert refused.process.wait(60) != 0 and "/data belongs to user 0" in refused.log(), refused.log()
    server = engine.start("zoo", env, mounts, user="0:0", command="zkServer.sh start-foreground")
    engine.wait_healthy(server, ["CMD", "./bin/zkServer.sh", "status"])
    expect(server, "grep ^Uid: /proc/1/status", "1000")
    expect(server, "nc -z localhost 2181 && echo ruok | timeout 9 nc -w 9 localhost 2181", "imok")
    expect(server, "TZ=Asia/Tokyo date +%z", "+0900")
    expect(server, "wget -qO- http://localhost:8080/commands/ruok", '"error" : null')
    stop(server)
    idle = engine.start("idle", {}, mounts, command="sleep 600")
    expect(idle, "! healthcheck", "Connection refused")
    idle.stop(SIGKILL, 60)


def bitnami_and_confluent(engine: Engine) -> None:
    mounts = {"/bitnami": engine.volume("bitnami", "/bitnami")}
    server = engine.start("bitnami", {"ALLOW_ANONYMOUS_LOGIN": "yes"}, mounts, user="1001:0")
    engine.wait_healthy(server, ["CMD", "/opt/bitnami/zookeeper/bin/zkServer.sh", "status"])
    expect(server, "/opt/bitnami/scripts/zookeeper/healthcheck.sh", "succeeded")
    assert (mounts["/bitnami"] / "zookeeper/data/version-2").is_dir()
    stop(server)

    mounts = {at: engine.volume(at[-3:], at) for at in ("/var/lib/zookeeper/data", "/var/lib/zookeeper/log")}
    server = engine.start("confluent", {"ZOOKEEPER_CLIENT_PORT": "32181"}, mounts, command="/etc/confluent/docker/run")
    engine.wait_healthy(server)
    expect(server, "cub zk-ready localhost:32181 60 && ! cub zk-ready localhost:2181 0")
    expect(server, "zookeeper-shell localhost:32181 create /a", "Created /a")
    assert (mounts["/var/lib/zookeeper/log"] / "version-2/log.1").is_file()
    stop(server)


def data_of_bitnami_opens_without_a_user(engine: Engine) -> None:
    volume = engine.volume("old-bitnami", "/bitnami")
    env = {"ALLOW_ANONYMOUS_LOGIN": "yes"}
    old = engine.start("old", env, {"/bitnami": volume}, user="1001:0")
    engine.wait_healthy(old)
    expect(old, "zkCli.sh create /kept value")
    stop(old)
    # As that image leaves it.
    run("rm", "-r", volume / "zookeeper/data/conf", *volume.rglob("oxkeeper.*"))
    run("chown", "-R", "1001:0", volume)
    run("chmod", "-R", "go-w", volume)
    run("chmod", "775", volume, volume / "zookeeper", volume / "zookeeper/data")
    server = engine.start("new", env, {"/bitnami": volume})
    engine.wait_healthy(server)
    expect(server, "zkCli.sh get /kept && zkCli.sh set /kept other", "value")
    stop(server)
    again = engine.start("again", {}, {"/bitnami": volume}, user="1001:0", command="sleep 600")
    expect(again, "cd /bitnami/zookeeper/data/version-2 && for file in . log.*; do [ -w $file ] || exit 1; done")
    again.stop(SIGKILL, 60)


def a_user_that_openshift_assigns(engine: Engine) -> None:
    mounts = {at: engine.volume(f"assigned{at}", at) for at in ("/data", "/datalog", "/conf")}
    for volume in mounts.values():
        run("chown", "0:0", volume)
        run("chmod", "2775", volume)
    server = engine.start("assigned", {}, mounts, user="1000650000:0")
    engine.wait_healthy(server)
    expect(server, "zkCli.sh create /a && zkServer.sh status", "standalone")
    stop(server)


def a_healthy_container_warns_of_nothing(engine: Engine) -> None:
    server = engine.start("plain", {"ZOO_CFG_EXTRA": "jute.maxbuffer=3000000"}, {})
    engine.wait_healthy(server)
    # The health check passes once the port is bound, which is before the data is loaded.
    engine.wait_healthy(server, ["CMD", "zkServer.sh", "status"])
    expect(server, "curl -sf http://localhost:8080/commands/ruok", '"error" : null')
    expect(server, "head -c 2000000 /dev/zero | JVMFLAGS=-Djute.maxbuffer=3000000 oxkeeper create /large --file -")
    expect(server, "zkServer.sh status 2>&1 | grep -ci 'error\\|warn' | grep -x 0")
    assert "binding to port" in server.log(), server.log()
    stop(server)


def only_its_user_and_root_administer_without_a_login(engine: Engine) -> None:
    server = engine.start("token", {}, {})
    engine.wait_healthy(server, ["CMD", "zkServer.sh", "status"])
    expect(server, "oxkeeper create /app value")
    for uid, is_administrator in ((None, True), (0, True), (1234, False)):
        for command in (f"backup --to /tmp/backup-{uid}", "top --once", "console"):
            code, output = server.execute("oxkeeper", *command.split(), uid=uid)
            is_refused = code != 0 and "administrator" in output
            assert code == 0 if is_administrator else is_refused, f"{command} as {uid}: {code}, {output}"
    for route in ("api/node?path=/app", "changes?path=/"):
        expect(server, f"! wget -qO- 'http://localhost:8080/{route}'", "401")
    token = (server.execute("cat", "/data/version-2/oxkeeper.token")[1]).strip()
    expect(server, f"wget -qO- --header '{token}' 'http://localhost:8080/api/node?path=/app'", '"value"')
    assert token.split()[1] not in server.log() and "sign-in=" not in server.log(), server.log()
    stop(server)


def main() -> None:
    with tempfile.TemporaryDirectory() as temporary:
        engine = Engine(sys.argv[1], pathlib.Path(temporary))
        for test in (
            our_compose_file,
            official_with_a_directory_of_root,
            bitnami_and_confluent,
            data_of_bitnami_opens_without_a_user,
            a_user_that_openshift_assigns,
            a_healthy_container_warns_of_nothing,
            only_its_user_and_root_administer_without_a_login,
        ):
            try:
                test(engine)
            except BaseException:
                print_logs(engine.folder)
                raise
            print(f"image: {test.__name__} ok")


if __name__ == "__main__":
    main()
