"""Counts the requests that ClickHouse sends for the same statements, with and without the dialect."""

import concurrent.futures
import multiprocessing

import peers
from engine import counters, engine

ROWS = 10_000
STATEMENTS = {
    "create a KeeperMap table": "CREATE TABLE test.map (k UInt64, v String) ENGINE = KeeperMap('/map') PRIMARY KEY k",
    f"insert {ROWS:,} rows": f"INSERT INTO test.map SELECT number, toString(number) FROM numbers({ROWS})",
    "read them all": "SELECT sum(length(v)) FROM test.map",
    "look up 1,000 keys": "SELECT count() FROM test.map WHERE k IN (SELECT number * 20 FROM numbers(1000))",
    "update 1,000 rows": "ALTER TABLE test.map UPDATE v = 'new' WHERE k < 1000",
    "create a replicated table": "CREATE TABLE test.r (k UInt64) ENGINE = ReplicatedMergeTree('/r', 'a') ORDER BY k",
    "drop it": "DROP TABLE test.r SYNC",
}


def count_requests(has_dialect: bool) -> list[int]:
    counts = []
    with peers.Server("ox", properties=[f"-Dzookeeper.oxkeeper.clickhouse={has_dialect}"]) as server:

        def total() -> int:
            sums = counters([server.port])
            return sums["op_count_total"] - sums["op_count_ping"]

        with engine([server.port]) as clickhouse:
            for sql in STATEMENTS.values():
                before = total()
                clickhouse.query(sql)
                counts.append(total() - before)
    return counts


def run() -> None:
    results = []
    for has_dialect in (False, True):
        # An engine keeps its connection for as long as its process lives.
        with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as process:
            results.append(process.submit(count_requests, has_dialect).result())
    print("| statement | requests without | requests with the dialect |\n| --- | ---: | ---: |")
    for name, without, with_dialect in zip(STATEMENTS, *results, strict=True):
        print(f"| {name} | {without:,} | {with_dialect:,} |")
