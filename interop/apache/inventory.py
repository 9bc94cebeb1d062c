"""Checks that a suite's lists account for every test class in its jars, and counts the exclusions by kind."""

import collections
import pathlib
import re
import sys
import zipfile

import peers
import suites

# A reason begins with one of these and a colon. README.md explains them.
KINDS = ("internals", "java-only", "differs", "harness", "race", "machine")
# Maven finds test classes by these names.
TEST_NAME = re.compile(r"(Test\w*|\w*(Test|Tests|TestCase))\.class")


def check(suite: suites.Suite) -> None:
    """Prints the counts, or exits with code 2 if a list is wrong."""
    try:
        published = published_classes(suite)
        methods = read_exclusions(suite.folder / "excluded.txt")
        classes = read_exclusions(suite.folder / "excluded-classes.txt")
    except (peers.PeerMissing, OSError, ValueError) as why:
        print(f"{suite.name}: {why}", file=sys.stderr)
        sys.exit(2)
    run = set(suites.read_classes(suite, quick=False))
    excluded = {name for name, _kind in classes}
    partly_run = {name for name, _kind in methods}
    problems = {
        "is neither run nor excluded; add it to classes.txt or excluded-classes.txt": published - run - excluded,
        "is both run and excluded; remove it from classes.txt or excluded-classes.txt": run & excluded,
        "is in no test jar; remove it from excluded-classes.txt": excluded - published,
        "is not run; remove its methods from excluded.txt": partly_run - run,
    }
    for problem, names in problems.items():
        for name in sorted(names):
            print(f"{suite.name}: {name} {problem} in {suite.folder}", file=sys.stderr)
    if any(problems.values()):
        sys.exit(2)
    print(f"{suite.name}: excluded methods: {count_kinds(methods)}")
    print(f"{suite.name}: excluded classes: {count_kinds(classes)}", flush=True)


def published_classes(suite: suites.Suite) -> set[str]:
    names = set()
    for jar in (peers.peer_dir(suite.name) / "lib").glob("*-tests.jar"):
        with zipfile.ZipFile(jar) as archive:
            for path in map(pathlib.PurePosixPath, archive.namelist()):
                if TEST_NAME.fullmatch(path.name):
                    names.add(".".join(path.with_suffix("").parts).removeprefix(f"{suite.package}."))
    return names


def read_exclusions(path: pathlib.Path) -> list[tuple[str, str]]:
    """Returns the class and the kind of reason of each line."""
    exclusions = []
    for line in suites.read_lines(path):
        columns = line.split("\t")
        kind, _, explanation = columns[-1].partition(": ")
        if kind not in KINDS or not explanation:
            raise ValueError(f"{path}: end {line!r} with a tab and 'KIND: reason'; the kinds are {', '.join(KINDS)}")
        exclusions.append((columns[0], kind))
    return exclusions


def count_kinds(exclusions: list[tuple[str, str]]) -> str:
    counts = collections.Counter(kind for _name, kind in exclusions)
    return f"{len(exclusions)} ({', '.join(f'{count} {kind}' for kind, count in counts.most_common())})"
