"""Lock hand-overs per second, and the duration of `oxkeeper lock /a -- true`."""

import asyncio
import statistics
import subprocess
import time

import peers
import programs
from programs import run

CONTENDERS = 8
LOCK_RUNS = 200


async def handovers(kind: str, client: list[str], seconds: int) -> int:
    """On a fresh standalone server with default settings, after a warm-up of the same length."""
    with peers.Server(kind) as server:
        return int(await run(*client, f"127.0.0.1:{server.port}", str(CONTENDERS), str(seconds), str(seconds)))


def lock_durations_ms() -> list[float]:
    with peers.Server("ox") as server:
        command = [programs.oxkeeper(), "lock", "--servers", f"127.0.0.1:{server.port}", "/a", "--", "true"]
        durations = []
        for _ in range(LOCK_RUNS):
            started = time.perf_counter()
            subprocess.run(command, check=True)
            durations.append((time.perf_counter() - started) * 1000)
        return sorted(durations)


async def measure(seconds: int) -> None:
    ours = programs.example("handover_benchmark")
    clients = {
        "Curator": [*programs.curator(full_speed=True), "benchmark"],
        "oxkeeper-recipes, `release().await`": [ours, "release"],
        "oxkeeper-recipes, guard dropped": [ours, "drop"],
    }
    print(f"| client | server | hand-overs per second, {CONTENDERS} contenders | ratio |\n| --- | --- | --- | --- |")
    baseline = 0
    for name, client in clients.items():
        for kind, server in (("java", "Java"), ("ox", "Oxkeeper")):
            rate = await handovers(kind, client, seconds)
            baseline = baseline or rate
            print(f"| {name} | {server} | {rate:,} | {rate / max(baseline, 1):.1f} |")
    durations = await asyncio.to_thread(lock_durations_ms)
    median, p99 = statistics.median(durations), durations[LOCK_RUNS * 99 // 100 - 1]
    print(f"\n`oxkeeper lock /a -- true`: median {median:.1f} ms, 99th percentile {p99:.1f} ms, {LOCK_RUNS} runs")
