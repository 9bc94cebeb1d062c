"""Runs Kafka below a granted /kafka. Start it with: run.sh kafka-access

Kafka's nodes are open to all, and its only new setting is its login. A client without one must be able to read none of
them. Under load, the brokers then change to a new password, one after the other.

Exit code: 0 passed, 1 failed.
"""

import pathlib
import signal
import subprocess
import sys
import tempfile

import peers
from ensembles import TIMEOUT_S, Ensemble, ensemble, expect, wait_until
from kafka_cluster import Kafka
from run import wait_for_progress

MODULE = "org.apache.zookeeper.server.auth.DigestLoginModule required"
SASL_PROVIDER = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n"
ADMINISTRATOR = "digest:admin:secret"


def write_server_users(path: pathlib.Path, users: list[str]) -> None:
    entries = " ".join(f'user_{user}="password-of-{user}"' for user in users)
    path.write_text(f"Server {{ {MODULE} {entries}; }};\n")


def change_server_users(servers: Ensemble, path: pathlib.Path, users: list[str]) -> None:
    """Returns when every server has reloaded the file. A broker whose login fails exits instead of trying again."""
    write_server_users(path, users)
    reloaded = f"Reloaded the JAAS file: {len(users)} users"
    logs = [servers.folder / str(port) / "server.out" for port in servers.ports]
    wait_until(lambda: all(reloaded in log.read_text() for log in logs), "the JAAS file is reloaded")


def use_login(kafka: Kafka, user: str) -> None:
    path = kafka.folder / f"{user}.jaas"
    path.write_text(f'Client {{ {MODULE} username="{user}" password="password-of-{user}"; }};\n')
    kafka.broker_flags = [f"-Djava.security.auth.login.config={path}", "-Dzookeeper.fips-mode=false"]


def oxkeeper(servers: Ensemble, line: str, auth: str | None = ADMINISTRATOR) -> subprocess.CompletedProcess[str]:
    args = [str(peers.ox_binary()), "--servers", servers.servers, *(["--auth", auth] if auth else []), *line.split()]
    return subprocess.run(args, input="secret", capture_output=True, text=True, timeout=TIMEOUT_S)


def administer(servers: Ensemble, *lines: str) -> None:
    for line in lines:
        done = oxkeeper(servers, line)
        expect(done.returncode == 0, f"{line}: {done.stderr}")


def check_nothing_is_readable(servers: Ensemble) -> int:
    paths = oxkeeper(servers, "cli ls -R /kafka").stdout.split()
    paths = [path for path in paths if path.startswith("/kafka")]
    expect("/kafka/controller" in paths, f"Kafka's nodes are missing: {paths}")
    for path in paths[:200]:
        for verb in ("get", "ls"):
            expect(oxkeeper(servers, f"{verb} {path}", auth=None).returncode != 0, f"a stranger can {verb} {path}")
    return len(paths[:200])


def check(kafka: Kafka, server_users: pathlib.Path) -> str:
    servers = kafka.ensemble
    administer(
        servers,
        "role grant kafka --path /kafka --permissions cdrwa",
        "role grant admin --path /kafka --permissions r --capability all",
        "user add kafka --role kafka --sasl kafka1",
        "user add admin --role admin --password-stdin",
        "access enable --yes",
    )
    servers.shell_options = ["--auth", ADMINISTRATOR]
    use_login(kafka, "kafka1")
    kafka.start()
    wait_until(lambda: len(kafka.worker_sessions()) == kafka.workers, "all brokers are registered")
    load = kafka.start_load()
    wait_for_progress(kafka, load)
    nodes = check_nothing_is_readable(servers)

    change_server_users(servers, server_users, ["kafka1", "kafka2"])
    administer(servers, "user grant kafka --sasl kafka2")
    use_login(kafka, "kafka2")
    for number in range(kafka.workers):
        kafka.restart_broker(number)
        wait_until(lambda: len(kafka.worker_sessions()) == kafka.workers, "the broker is back")
        wait_for_progress(kafka, load)
    administer(servers, "user revoke kafka --sasl kafka1")
    change_server_users(servers, server_users, ["kafka2"])
    wait_for_progress(kafka, load)
    report = oxkeeper(servers, "access status").stdout
    expect("anonymous" in report and "kafka1" not in report and "kafka2" not in report, f"Kafka was refused: {report}")

    output = load.communicate(timeout=TIMEOUT_S)[0]
    expect(load.returncode == 0, "the check of the data has failed")
    records, changes = output.split()
    return f"{records} records and {changes} metadata changes survived a new password; {nodes} nodes were unreadable"


def main() -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(prefix="kafka-") as name:
        folder = pathlib.Path(name)
        write_server_users(folder / "server.jaas", ["kafka1"])
        properties = [f"-Djava.security.auth.login.config={folder}/server.jaas"]
        with ensemble("ox", SASL_PROVIDER, properties) as servers:
            kafka = Kafka(servers, folder)
            try:
                print(f"kafka-access: {check(kafka, folder / 'server.jaas')}")
            except (AssertionError, subprocess.TimeoutExpired):
                servers.print_diagnostics()
                kafka.print_diagnostics()
                raise
            finally:
                for process in list(kafka.processes):
                    kafka.kill(process)
    return 0


if __name__ == "__main__":
    sys.exit(main())
