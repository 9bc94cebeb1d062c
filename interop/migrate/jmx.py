"""Compares the ZooKeeper series of the real JMX exporter on Java with those of Oxkeeper.

For each rule file, a server runs standalone, without a quorum, and as leader, follower and observer.
Names and labels must be equal.
"""

import os
import pathlib
import re
import sys
import urllib.request

from daemons import Daemon, members, workspace
from kazoo.client import KazooClient

import peers
from ensembles import TIMEOUT_S, expect, wait_until

AGENTS = ("0.20.0", "1.0.1")
RULE_FILES = sorted((pathlib.Path(__file__).parent / "rules").glob("*.yml"))
LABEL = re.compile(r'(\w+)="((?:[^"\\]|\\.)*)"')
ELECTION_RULE = "rules: [{pattern: LeaderElection, name: zookeeper_election, value: 1}]"

Series = tuple[str, tuple[tuple[str, str], ...]]


def scrape(port: int) -> set[Series]:
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    page = opener.open(f"http://127.0.0.1:{port}/metrics", timeout=TIMEOUT_S).read().decode()
    page = re.sub(r"0x[0-9a-f]{6,}", "SESSION", re.sub(r"(?<=_port)\d+", "PORT", page))
    lines = [line for line in page.splitlines() if re.match(r"(?i)\w*zookeeper", line)]
    return {(re.split("[{ ]", line)[0], tuple(sorted(LABEL.findall(line)))) for line in lines}


def start(server: Daemon, kind: str, agent: str, rules: pathlib.Path) -> int:
    port = peers.free_ports(1)
    flag = f"-javaagent:{peers.peer_dir('migration')}/jmx_prometheus_javaagent-{agent}.jar=127.0.0.1:{port}:{rules}"
    own = server.detached([str(peers.ox_binary()), "server", flag, str(server.config)])
    server.start(server.java_command(flags=[flag]) if kind == "java" else own)
    wait_until(lambda: peers.is_listening(port), "the exporter listens")
    return int(port)


def collect(kind: str, agent: str) -> dict[str, set[Series]]:
    """By role and rule file."""
    found = {}
    with workspace() as folder:
        rules = folder / "rules.yml"

        def record(role: str, port: int) -> None:
            for path in RULE_FILES:
                # Both reload a file whose time has grown.
                later = rules.stat().st_mtime + 10
                rules.write_text(path.read_text())
                os.utime(rules, (later, later))
                found[f"{role}, {path.name}"] = scrape(port)

        rules.write_text(ELECTION_RULE)
        servers = [Daemon(folder), *members(folder, ["participant", "participant", "observer"])]
        ports = [start(server, kind, agent, rules) for server in servers[:2]]
        wait_until(lambda: scrape(ports[1]), "it looks for a leader")
        record("looking", ports[1])
        ports += [start(server, kind, agent, rules) for server in servers[2:]]
        for role, server, port in zip(("standalone", "follower", "leader", "observer"), servers, ports, strict=True):
            server.wait_until_serving()
            expect(f"Mode: {role}" in server.srvr(), server.srvr())
            client = KazooClient(f"127.0.0.1:{server.port}", timeout=60)
            client.start(TIMEOUT_S)
            client.create("/node-", sequence=True)
            record(role, port)
            client.stop()
    return found


def main() -> None:
    differences = 0
    for agent in sys.argv[1:] or AGENTS:
        java, own = collect("java", agent), collect("ox", agent)
        for case, series in java.items():
            expect(bool(series), f"{case}: Java has no series")
            for kind, only in (("Java", series - own[case]), ("Oxkeeper", own[case] - series)):
                differences += len(only)
                for name, labels in sorted(only)[:6]:
                    print(f"agent {agent}, {case}: only {kind} has {name} {dict(labels)}")
        print(f"agent {agent}: {sum(map(len, java.values()))} series in {len(java)} cases compared")
    sys.exit(1 if differences else 0)


if __name__ == "__main__":
    main()
