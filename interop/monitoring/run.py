"""Checks the alert rules and the dashboard. Start it with run.sh.

Exit code: 0 passed, 1 failed, 2 a peer is missing.
"""

import contextlib
import json
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from typing import Any

import alert_cases
import peers
from ensembles import Ensemble, ensemble, expect, wait_until

FILES = peers.ROOT / "deploy" / "monitoring"
RULES = FILES / "alerts.yml"
# What Grafana puts in place of the dashboard's variables.
VARIABLES = {"$namespace": ".*", "$job": "oxkeeper", "$instance": ".*", "$__rate_interval": "1m"}


def program(name: str) -> str:
    return str(peers.peer_dir("prometheus") / "usr" / "bin" / name)


def check_rules(folder: pathlib.Path) -> str:
    names = set(re.findall(r"- alert: (\w+)", RULES.read_text()))
    expect(names == alert_cases.alerts(), f"rules and cases differ in {names ^ alert_cases.alerts()}")
    cases = folder / "cases.json"
    cases.write_text(json.dumps(alert_cases.document(str(RULES))))
    week = folder / "week.json"
    week.write_text(json.dumps(alert_cases.week_document(str(RULES))))
    days = folder / "days.json"
    days.write_text(json.dumps(alert_cases.days_document(str(RULES))))
    tests = ["test", "rules", str(cases), str(week), str(days)]
    for args in (["check", "config", str(FILES / "prometheus.yml")], tests):
        done = subprocess.run([program("promtool"), *args], capture_output=True, text=True)
        expect(done.returncode == 0, done.stdout + done.stderr)
    return f"{len(names)} alerts fire in their {len(alert_cases.CASES + alert_cases.DAYS_CASES)} cases and in no other"


class Prometheus:
    def __init__(self) -> None:
        self.address = f"127.0.0.1:{peers.free_ports(1)}"

    def get(self, route: str, **parameters: str) -> Any:
        url = f"http://{self.address}/api/v1/{route}?{urllib.parse.urlencode(parameters)}"
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=60) as response:
                return json.load(response)["data"]
        except urllib.error.HTTPError as error:
            expect(error.code == 503, f"{route} {parameters}: {error.read().decode()}")
        except urllib.error.URLError:
            pass
        # It is still starting.
        return {"result": []}

    def values(self, query: str) -> list[float]:
        values = (sample["value"][1] for sample in self.get("query", query=query)["result"])
        return [float(value) for value in values if value != "NaN"]

    def wait_for(self, query: str) -> None:
        wait_until(lambda: self.values(query), f"this returns data: {query}")


@contextlib.contextmanager
def scraping(servers: Ensemble, folder: pathlib.Path) -> Iterator[Prometheus]:
    config = (FILES / "prometheus.yml").read_text().replace("15s", "1s").replace("alerts.yml", str(RULES))
    (folder / "prometheus.yml").write_text(re.sub(r"targets: .*", f"targets: {servers.admin.split(',')}", config))
    prometheus = Prometheus()
    flags = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", f"--web.listen-address={prometheus.address}"]
    process = subprocess.Popen([program("prometheus"), *flags, "--log.level=error"], cwd=folder)
    try:
        yield prometheus
    finally:
        peers.stop(process)


def expand(query: str) -> str:
    for name, value in VARIABLES.items():
        query = query.replace(name, value)
    return query


def check_dashboard(servers: Ensemble, prometheus: Prometheus) -> str:
    dashboard = json.loads((FILES / "dashboard.json").read_text())
    queries = [expand(target["expr"]) for panel in dashboard["panels"] for target in panel.get("targets", [])]
    missing = set(queries)

    def all_return_data() -> bool:
        servers.shell("create", "-s", "/app")
        servers.shell("ls", "/")
        missing.difference_update([query for query in missing if prometheus.values(query)])
        return not missing

    try:
        wait_until(all_return_data, "every query of the dashboard returns data")
    finally:
        for query in missing:
            print(f"no data: {query}", file=sys.stderr)
    for variable in dashboard["templating"]["list"]:
        if found := re.fullmatch(r"label_values\((.*), \w+\)", variable["query"]):
            prometheus.wait_for(expand(found[1]))
    return f"{len(queries)} queries return data"


def check_alerts(servers: Ensemble, prometheus: Prometheus) -> str:
    # The cases are only worth something if the servers have those metrics.
    for metric in sorted({metric for metric, _ in alert_cases.HEALTHY}):
        prometheus.wait_for(metric)
    leader = servers.leader()
    prometheus.wait_for(f"min(leader_id) == max(leader_id) == {servers.ports.index(leader) + 1}")
    followers = [port for port in servers.ports if port != leader]

    def wait_for_alerts(*names: str) -> None:
        def active() -> set[str]:
            return {alert["labels"]["alertname"] for alert in prometheus.get("alerts")["alerts"]}

        # A busy machine may well have a slow or nearly full disk.
        of_machine = {"OxkeeperSlowDisk", "OxkeeperSlowRequests", "OxkeeperDiskNearlyFull"}
        try:
            wait_until(lambda: active() - of_machine == set(names), f"the active alerts are {names}")
        except AssertionError:
            print(*prometheus.get("alerts")["alerts"], sep="\n", file=sys.stderr)
            servers.print_diagnostics()
            raise

    servers.kill(followers[0])
    wait_for_alerts("OxkeeperServerDown", "OxkeeperQuorumAtRisk")
    servers.kill(leader)
    wait_for_alerts("OxkeeperServerDown", "OxkeeperNoLeader")
    servers.start(leader)
    servers.start(followers[0])
    wait_for_alerts()

    def raise_memory_limit(*ports: int) -> None:
        for port in ports:
            with open(servers.folder / str(port) / "zoo.cfg", "a") as config:
                config.write("oxkeeper.memoryLimit=3g\n")
            reload = [str(peers.ox_binary()), "settings", "reload", "--servers", f"127.0.0.1:{port}"]
            subprocess.run(reload, check=True, stdout=subprocess.DEVNULL)

    raise_memory_limit(leader)
    wait_for_alerts("OxkeeperSettingsDiffer")
    raise_memory_limit(*followers)
    wait_for_alerts()
    return "they follow the loss of a follower, of the quorum, the recovery, and a rolling change of a setting"


def main() -> int:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        with tempfile.TemporaryDirectory(prefix="monitoring-") as name, ensemble() as servers:
            folder = pathlib.Path(name)
            with scraping(servers, folder) as prometheus:
                print(f"- rules: {check_rules(folder)}", flush=True)
                print(f"- dashboard: {check_dashboard(servers, prometheus)}", flush=True)
                print(f"- alerts: {check_alerts(servers, prometheus)}")
    except peers.PeerMissing as missing:
        print(missing, file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
