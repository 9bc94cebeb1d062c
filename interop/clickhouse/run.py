"""Tests ClickHouse's engine against three Oxkeeper servers with oxkeeper.clickhouse=true."""

import argparse
import concurrent.futures
import sys

import benchmark
import peers
from engine import Engine, counters, engine
from ensembles import Ensemble, ensemble, expect, wait_until

FEATURES = {
    "FILTERED_LIST",
    "MULTI_READ",
    "CHECK_NOT_EXISTS",
    "CREATE_IF_NOT_EXISTS",
    "REMOVE_RECURSIVE",
    "MULTI_WATCHES",
    "CHECK_STAT",
    "CREATE_WITH_STATS",
    "TRY_REMOVE",
    "LIST_WITH_STAT_AND_DATA",
    "GET_CHILDREN_RECURSIVE",
    "LIST_WITH_OPTIONS",
}
# The other opcodes come from features that the embedded engine cannot start, such as replication.
USED = [
    "op_count_multi_read",
    "clickhouse_create_if_not_exists",
    "clickhouse_remove_recursive",
    "clickhouse_list_with_data",
]
SETTINGS = "oxkeeper.clickhouse=true\n4lw.commands.whitelist=srvr,mntr\n"
BATCH = 50
KILLS = 2


def check_rows(clickhouse: Engine, sql: str, expected: list[str]) -> None:
    rows = clickhouse.query(sql)
    expect(rows == expected, f"{sql} returned {rows[:10]}, expected {expected[:10]}")


def keeper_map(clickhouse: Engine) -> None:
    clickhouse.query("CREATE TABLE test.map (k UInt64, v String) ENGINE = KeeperMap('/map') PRIMARY KEY k")
    clickhouse.query("INSERT INTO test.map SELECT number, toString(number) FROM numbers(500)")
    # A multi read of which one part fails.
    check_rows(clickhouse, "SELECT v FROM test.map WHERE k IN (1, 2, 9999) ORDER BY k", ["1", "2"])
    clickhouse.query("ALTER TABLE test.map UPDATE v = 'new' WHERE k < 10")
    clickhouse.query("ALTER TABLE test.map DELETE WHERE k >= 400")
    check_rows(clickhouse, "SELECT count(), countIf(v = 'new') FROM test.map", ["400\t10"])
    clickhouse.query("TRUNCATE TABLE test.map")
    check_rows(clickhouse, "SELECT count() FROM test.map", ["0"])


def large_read(clickhouse: Engine) -> None:
    """The multi read for these keys is larger than jute.maxbuffer."""
    clickhouse.query("INSERT INTO test.map VALUES (39999, 'found')")
    check_rows(clickhouse, "SELECT v FROM test.map WHERE k IN (SELECT number FROM numbers(40000))", ["found"])
    clickhouse.query("TRUNCATE TABLE test.map")


def dropped_table(clickhouse: Engine, servers: Ensemble) -> None:
    """The engine cannot write to a replicated table, but it creates and removes its nodes."""
    clickhouse.query("CREATE TABLE test.r (k UInt64) ENGINE = ReplicatedMergeTree('/tables/r', 'a') ORDER BY k")
    wait_until(lambda: servers.shell("stat", "/tables/r/replicas/a"), "the table has its nodes")
    clickhouse.query("DROP TABLE test.r SYNC")
    wait_until(lambda: servers.shell("ls", "/tables").get("children") == [], "the table's nodes are gone")


def transactions(clickhouse: Engine) -> None:
    """Their log is read with lists that include data."""
    clickhouse.query("CREATE TABLE test.t (k UInt64) ENGINE = MergeTree ORDER BY k")
    for key, end in enumerate(["COMMIT", "ROLLBACK", "COMMIT"]):
        for sql in ("BEGIN TRANSACTION", f"INSERT INTO test.t SETTINGS async_insert = 0 VALUES ({key})", end):
            clickhouse.query(sql)
    check_rows(clickhouse, "SELECT k FROM test.t ORDER BY k", ["0", "2"])


def failover(clickhouse: Engine, servers: Ensemble) -> None:
    """No acknowledged row is lost and no id is given twice."""
    ids: list[int] = []

    def write_batch() -> bool:
        try:
            batch = clickhouse.query(f"SELECT generateSerialID('ids') FROM numbers({BATCH})")
            rows = ", ".join(f"({it}, 'row {it}')" for it in batch)
            clickhouse.query(f"INSERT INTO test.map VALUES {rows}")
        except RuntimeError as error:
            if "KEEPER_EXCEPTION" not in str(error):
                raise
            return False
        ids.extend(map(int, batch))
        return True

    def wait_for_rows(count: int) -> None:
        wait_until(lambda: len(ids) >= count, "rows are written")

    def replace_leader() -> None:
        for _ in range(KILLS):
            wait_for_rows(len(ids) + 2 * BATCH)
            leader = servers.leader()
            servers.kill(leader)
            servers.leader()
            servers.start(leader)
            servers.leader()

    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        faults = thread.submit(replace_leader)
        while not faults.done():
            wait_until(write_batch, "a batch is written")
        faults.result()
    wait_until(write_batch, "a batch is written after the last failover")
    expect(ids == sorted(set(ids)), "generateSerialID repeated an id or went back")
    stored = set(map(int, clickhouse.query("SELECT k FROM test.map WHERE v = concat('row ', toString(k))")))
    expect(stored >= set(ids), f"acknowledged rows are lost: {sorted(set(ids) - stored)[:10]}")
    print(f"ok: {len(ids)} rows and ids across {KILLS} leader kills")


def test() -> None:
    with ensemble(settings=SETTINGS) as servers, engine(servers.ports) as clickhouse:
        try:
            keeper_map(clickhouse)
            expect(clickhouse.features() == FEATURES, f"the engine has detected {clickhouse.features()}")
            print(f"ok: ClickHouse {clickhouse.query('SELECT version()')[0]} detects {len(FEATURES)} features")
            large_read(clickhouse)
            dropped_table(clickhouse, servers)
            transactions(clickhouse)
            used = counters(servers.ports)
            expect(all(used[name] > 0 for name in USED), f"an opcode of {USED} was not used: {used}")
            print("ok:", ", ".join(f"{name} {count}" for name, count in used.items() if count and "clickhouse" in name))
            failover(clickhouse, servers)
        except (AssertionError, RuntimeError):
            servers.print_diagnostics()
            raise


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--benchmark", action="store_true", help="count the requests that the dialect saves instead")
    is_benchmark = parser.parse_args().benchmark
    try:
        peers.ox_binary()
    except peers.PeerMissing as missing:
        print(f"MISSING clickhouse: {missing}", file=sys.stderr)
        return 2
    (benchmark.run if is_benchmark else test)()
    return 0


if __name__ == "__main__":
    sys.exit(main())
