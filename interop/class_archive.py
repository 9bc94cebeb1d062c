"""Lets JVMs with the same class path start with the classes that the first of them has loaded (class
data sharing). Loading is a third of what a short test costs. Standard library only."""

import contextlib
import os
import shutil
import threading


class ClassArchive:
    """An archive in `folder`. A JVM that cannot make or use it runs without."""

    def __init__(self, folder, class_path):
        # Only classes from jars are shared.
        entries = [shutil.make_archive(str(folder / str(number)), "zip", entry) if os.path.isdir(entry) else entry
                   for number, entry in enumerate(class_path.split(":"))]
        # Java 11 makes no archives.
        self._flags = ["-cp", ":".join(entries), "-XX:+IgnoreUnrecognizedVMOptions", "-Xlog:cds*=off"]
        self._path = folder / "classes.jsa"
        self._first = threading.Lock()
        self._is_made = False

    @contextlib.contextmanager
    def flags(self):
        """Class path and flags for a JVM that has ended when the block is left."""
        if self._first.acquire(blocking=False):
            yield [*self._flags, f"-XX:ArchiveClassesAtExit={self._path}"]
            self._is_made = self._path.exists()
        elif self._is_made:
            yield [*self._flags, f"-XX:SharedArchiveFile={self._path}"]
        else:
            yield self._flags
