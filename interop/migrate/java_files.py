"""Recognizes the two states in which a healthy Java server's files have a gap, so that a swap refuses them."""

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


def is_log_out_of_order(folder: pathlib.Path) -> bool:
    """Each sync that fails (ZOOKEEPER-4394) leaves a thread behind, and these append to the log in turns.

    A transaction that is in no log is a real gap, and does not count.
    """
    highest, logs = zxid_of(files(folder, "snapshot")[-1]), files(folder, "log")
    first = max((index for index, log in enumerate(logs) if zxid_of(log) <= highest + 1), default=0)
    for zxid in logged_zxids(logs[first:]):
        if zxid >> 32 == highest >> 32 and zxid > highest + 1:
            return highest + 1 in logged_zxids(logs)
        highest = max(highest, zxid)
    return False
