"""Two HBase masters and two region servers, on the local file system."""

import subprocess
from xml.sax.saxutils import escape

import peers
from application import SESSION_TIMEOUT_MS, Application

PACKAGES = ("java.io", "java.lang", "java.lang.reflect", "java.nio", "java.util", "java.util.concurrent",
            "jdk.internal.misc", "jdk.internal.ref", "sun.nio.ch")
OPENS = [f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in PACKAGES]


class HBase(Application):
    peer = "hbase"
    elected_path = "/hbase/master"
    workers_path = "/hbase/rs"
    workers = 2

    def start(self) -> None:
        self.write_configuration()
        first = peers.free_ports(4)
        self.masters = [first, first + 1]
        for port in self.masters:
            main = "org.apache.hadoop.hbase.master.HMaster"
            self.java(f"master-{port}", [*OPENS, main, f"-Dhbase.master.port={port}", "start"])
        for number in range(self.workers):
            main = "org.apache.hadoop.hbase.regionserver.HRegionServer"
            port_flag = f"-Dhbase.regionserver.port={first + 2 + number}"
            self.java(f"regionserver-{number}", [*OPENS, main, port_flag, "start"])

    def write_configuration(self) -> None:
        settings: dict[str, object] = {
            "hbase.cluster.distributed": "true",
            "hbase.zookeeper.quorum": self.ensemble.servers,
            "zookeeper.session.timeout": SESSION_TIMEOUT_MS,
            "hbase.rootdir": (self.folder / "root").as_uri(),
            "hbase.tmp.dir": self.folder / "tmp",
            # The default local file system buffers for its checksums, so a killed server would lose its log's end.
            "fs.file.impl": "org.apache.hadoop.fs.RawLocalFileSystem",
            "hbase.unsafe.stream.capability.enforce": "false",
            "hbase.wal.provider": "filesystem",
            "hbase.master.hostname": "localhost",
            "hbase.unsafe.regionserver.hostname": "localhost",
            "hbase.master.ipc.address": "127.0.0.1",
            "hbase.regionserver.ipc.address": "127.0.0.1",
            "hbase.master.info.port": -1,
            "hbase.regionserver.info.port": -1,
            "hbase.client.retries.number": 40,
        }
        properties = "".join(
            f"<property><name>{name}</name><value>{escape(str(value))}</value></property>\n"
            for name, value in settings.items()
        )
        (self.folder / "hbase-site.xml").write_text(f"<configuration>\n{properties}</configuration>\n")

    def start_load(self) -> subprocess.Popen[str]:
        return self.java("load", [*OPENS, "HBaseLoad"], is_piped=True)

    def kill_elected(self) -> None:
        (backup,) = self.ensemble.shell("ls", "/hbase/backup-masters")["children"]
        (active,) = (port for port in self.masters if f",{port}," not in backup)
        self.kill(f"master-{active}")
        self.kill("regionserver-0")
