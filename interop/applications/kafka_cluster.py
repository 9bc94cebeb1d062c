"""Three Kafka brokers in ZooKeeper mode."""

import json
import subprocess

import peers
from application import SESSION_TIMEOUT_MS, Application


class Kafka(Application):
    peer = "kafka"
    elected_path = "/kafka/controller"
    workers_path = "/kafka/brokers/ids"
    workers = 3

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
            self.java(f"broker-{number}", ["kafka.Kafka", str(config)])

    def start_load(self) -> subprocess.Popen[str]:
        return self.java("load", ["KafkaLoad", ",".join(self.brokers)], is_piped=True)

    def kill_elected(self) -> None:
        controller = json.loads(self.ensemble.shell("get", self.elected_path)["data"])
        self.kill(f"broker-{controller['brokerid']}")
