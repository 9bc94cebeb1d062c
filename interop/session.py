"""What a recorded session of a command line client is run with: options, comparison, exit codes."""

import argparse
import difflib
import re
import sys

import peers


def main(name, usage, expected, run, shells=()):
    """Runs the session and compares what it prints with the file `expected`; the exit code.

    With `shells`, `run` is also told which of them types; what is expected comes from the first.
    """
    parser = argparse.ArgumentParser(usage=usage)
    parser.add_argument("kind", nargs="?", choices=peers.KINDS, default="ox")
    parser.add_argument("--record", action="store_true")
    parser.add_argument("--quiet", action="store_true")
    if shells:
        parser.add_argument("--shell", choices=shells, default=shells[0])
    args = parser.parse_args()
    told = [args.kind, args.shell] if shells else [args.kind]
    if args.record and told != ["java", *shells[:1]]:
        parser.error("what is expected is recorded from the Java server and its own client")
    try:
        output = run(*told)
    except (peers.PeerMissing, RuntimeError) as why:
        print(f"{name}: {why}", file=sys.stderr)
        return 2
    if not args.quiet:
        print(output, end="")
    if args.record:
        expected.write_text(output)
        return 0
    texts = [expected.read_text(), output]
    if told[-1] in shells[1:] and peers.extension_flags():
        # Our deleteall then tries an atomic removal first, which takes a zxid even if an ACL refuses it.
        texts = [re.sub(r"(?i)(zxid(?: =|:) )\w+", r"\1<zxid>", text) for text in texts]
    return compare(name, " by ".join(reversed(told)), *texts)


def compare(name, kind, expected, output):
    diff = list(difflib.unified_diff(expected.splitlines(), output.splitlines(),
                                     "java (recorded)", kind, n=4, lineterm=""))
    print("\n".join(diff))
    commands = sum(line.startswith(("> ", "$ ")) for line in expected.splitlines())
    hunks = sum(line.startswith("@@") for line in diff)
    print(f"{name} on {kind}: {commands} commands, {hunks} differences")
    return 1 if diff else 0
