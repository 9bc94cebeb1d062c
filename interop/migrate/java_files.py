"""Reads a Java server's files, to tell a gap that will close from a transaction that is lost."""

import pathlib
import struct
from collections.abc import Iterator

SNAPSHOT_END = b"\0\0\0\1/"
LOG_HEADER_BYTES = 16
# Checksum, length, and the transaction's session, request and zxid.
RECORD_START = struct.Struct(">qiqiq")
# Checksum, length and end mark.
RECORD_OVERHEAD_BYTES = 13


def zxid_of(file: pathlib.Path) -> int:
    return int(file.suffix[1:], 16)


def files(folder: pathlib.Path, kind: str) -> list[pathlib.Path]:
    return sorted((file for file in folder.glob(f"{kind}.*") if file.suffix != ".tmp"), key=zxid_of)


def logged_zxids(logs: list[pathlib.Path]) -> Iterator[int]:
    for log in logs:
        content, offset = log.read_bytes(), LOG_HEADER_BYTES
        while offset + RECORD_START.size <= len(content):
            _, length, _, _, zxid = RECORD_START.unpack_from(content, offset)
            if length <= 0:
                break
            yield zxid
            offset += length + RECORD_OVERHEAD_BYTES


def is_writing_snapshot(folder: pathlib.Path) -> bool:
    """After a full sync, Java may rewrite in place the snapshot that covers the gap in its log."""
    return not files(folder, "snapshot")[-1].read_bytes().endswith(SNAPSHOT_END)


def are_logged(folder: pathlib.Path, before: int, found: int) -> bool:
    """Whether the logs hold, in any order, the transactions that a gap between two zxids seems to lack."""
    first_of_epoch = found >> 32 << 32 | 1
    skipped = range(max(before + 1, first_of_epoch), found)
    return bool(skipped) and set(logged_zxids(files(folder, "log"))).issuperset(skipped)


def has_snapshot_after(folder: pathlib.Path, zxid: int) -> bool:
    return zxid_of(files(folder, "snapshot")[-1]) > zxid
