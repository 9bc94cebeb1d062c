"""Tests the recipes and their commands against real Curator and kazoo. Start it with run.sh.

Exit code: 0 passed, 1 failed, 2 a peer is missing.
"""

import argparse
import asyncio
import signal
import sys

import benchmark
import contention
import ensembles
import peers
import sharing


async def test(kind: str, only: str | None, is_full: bool) -> None:
    with ensembles.ensemble(kind) as ensemble:
        if only != "contention":
            await sharing.check(ensemble.servers)
        if only != "sharing":
            await contention.check(ensemble, is_full)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("server", nargs="?", choices=peers.KINDS, default="ox")
    parser.add_argument("--full", action="store_true", help="100 contenders and every fault; takes minutes")
    parser.add_argument("--only", choices=("sharing", "contention"))
    parser.add_argument("--benchmark", type=int, metavar="SECONDS", help="measure for so long instead of testing")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    try:
        asyncio.run(benchmark.measure(args.benchmark) if args.benchmark else test(args.server, args.only, args.full))
    except peers.PeerMissing as missing:
        print(missing, file=sys.stderr)
        return 2
    return 0


if __name__ == "__main__":
    sys.exit(main())
