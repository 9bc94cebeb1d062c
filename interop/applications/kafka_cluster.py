"""Three Kafka brokers in ZooKeeper mode."""

import json
import subprocess
from collections.abc import Sequence

import peers
from application import SESSION_TIMEOUT_MS, Application
from ensembles import TIMEOUT_S


class Kafka(Application):
    peer = "kafka"
    elected_path = "/kafka/controller"
    workers_path = "/kafka/brokers/ids"
    workers = 3
    broker_flags: Sequence[str] = ()

    def start(self) -> None:
        first = peers.free_ports(self.workers)
        self.brokers = [f"127.0.0.1:{first + number}" for number in range(self.workers)]
        for number, address in enumerate(self.brokers):
            config = self.folder / f"broker-{number}.properties"
            config.write_text(
                f"broker.id={number}\nlisteners=PLAINTEXT://{address}\nlog.dirs={self.folder}/broker-{number}\n"
                f"zookeeper.connect={self.ensemble.servers}/kafka\nzookeeper.session.timeout.ms={SESSION_TIMEOUT_MS}\n"
                "auto.create.topics.enable=false\nlog.cleaner.enable=false\n"
            )
            self._start_broker(number)

    def _start_broker(self, number: int) -> None:
        config = self.folder / f"broker-{number}.properties"
        self.java(f"broker-{number}", [*self.broker_flags, "kafka.Kafka", str(config)])

    def restart_broker(self, number: int) -> None:
        """Stops it cleanly, which ends its session."""
        broker = self.processes[f"broker-{number}"]
        broker.terminate()
        broker.wait(TIMEOUT_S)
        self._start_broker(number)

    def start_load(self) -> subprocess.Popen[str]:
        return self.java("load", ["KafkaLoad", ",".join(self.brokers)], is_piped=True)

    def kill_elected(self) -> None:
        controller = json.loads(self.ensemble.shell("get", self.elected_path)["data"])
        self.kill(f"broker-{controller['brokerid']}")
