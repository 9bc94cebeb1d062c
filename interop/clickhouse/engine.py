"""ClickHouse's engine in this process, and the counters of the servers that it uses."""

import collections
import contextlib
import pathlib
import re
import tempfile
from collections.abc import Iterable, Iterator

import peers
from chdb import session  # type: ignore[import-not-found]

CONFIG = """<clickhouse>
  <zookeeper>{nodes}<operation_timeout_ms>60000</operation_timeout_ms></zookeeper>
  <keeper_map_path_prefix>/maps</keeper_map_path_prefix>
  <allow_experimental_transactions>1</allow_experimental_transactions>
  <logger><log>{folder}/log</log><level>debug</level><async>0</async></logger>
</clickhouse>"""


class Engine:
    """A process can have one at a time."""

    def __init__(self, folder: pathlib.Path, ports: Iterable[int]) -> None:
        nodes = "".join(f"<node><host>127.0.0.1</host><port>{port}</port></node>" for port in ports)
        (folder / "config.xml").write_text(CONFIG.format(nodes=nodes, folder=folder))
        self.folder = folder
        self.session = session.Session(f"{folder}/data?config-file={folder}/config.xml")

    def query(self, sql: str) -> list[str]:
        """The rows of the result. A failure raises RuntimeError."""
        return str(self.session.query(sql, "TSV")).splitlines()

    def features(self) -> set[str]:
        """The features that the engine has detected."""
        log = (self.folder / "log").read_text(errors="replace")
        return set(re.findall(r"Keeper feature flag (\w+): enabled", log))


@contextlib.contextmanager
def engine(ports: Iterable[int]) -> Iterator[Engine]:
    with tempfile.TemporaryDirectory(prefix="clickhouse-") as folder:
        started = Engine(pathlib.Path(folder), ports)
        try:
            started.query("CREATE DATABASE test")
            yield started
        finally:
            started.session.close()


def counters(ports: Iterable[int]) -> collections.Counter[str]:
    """The sums of the servers' request counters."""
    sums: collections.Counter[str] = collections.Counter()
    for port in ports:
        for name, value in re.findall(r"zk_((?:clickhouse|op_count)_\w+)\t(\d+)", peers.four_letter_word(port, "mntr")):
            sums[name] += int(value)
    return sums
