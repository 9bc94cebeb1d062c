"""The installed wheel, with kazoo as the application."""

import queue

import oxkeeper
import pytest
from kazoo.client import KazooClient

TIMEOUT = 60


@pytest.fixture
def connect():
    clients = []

    def connect(servers):
        client, states = KazooClient(servers.address, timeout=30), queue.Queue()
        client.start(TIMEOUT)
        clients.append(client)
        client.add_listener(states.put)
        client.create("/mine", ephemeral=True)
        return client, lambda count: [states.get(timeout=TIMEOUT) for _ in range(count)]

    yield connect
    for client in clients:
        client.stop()
        client.close()


@pytest.mark.parametrize("fault", ["drop_connections", "restart"])
def test_the_session_outlives_a_disconnect(oxkeeper_server, connect, fault):
    client, states = connect(oxkeeper_server)
    getattr(oxkeeper_server, fault)()
    assert states(2) == ["SUSPENDED", "CONNECTED"]
    assert client.exists("/mine").ephemeralOwner == client.client_id[0]


def test_an_expiry_takes_the_ephemeral_nodes(oxkeeper_ensemble, connect):
    client, states = connect(oxkeeper_ensemble)
    oxkeeper_ensemble.expire_session(client.client_id[0])
    assert states(3) == ["SUSPENDED", "LOST", "CONNECTED"]
    client.sync("/")
    assert client.exists("/mine") is None


def test_a_killed_leader_has_a_successor_until_the_majority_is_gone(oxkeeper_ensemble):
    oxkeeper_ensemble.run("create", "/kept", "yes")
    first = oxkeeper_ensemble.kill_leader()
    assert oxkeeper_ensemble.kill_leader() != first
    with pytest.raises(oxkeeper.Error, match="no leader"):
        oxkeeper_ensemble.leader()
    oxkeeper_ensemble.start(first)
    assert oxkeeper_ensemble.run("get", "/kept") == "yes"


@pytest.mark.oxkeeper(settings={"maxSessionTimeout": 7000}, tls=True)
def test_a_mark_configures_the_servers(oxkeeper_server):
    assert oxkeeper_server.tls_dir
    assert "maxSessionTimeout=7000" in oxkeeper_server.run("4lw", "conf")
    oxkeeper_server.drop_connections()


def test_errors_have_their_cause(oxkeeper_server, tmp_path):
    with pytest.raises(oxkeeper.Error, match="numbers 1 to 1"):
        oxkeeper_server.kill(2)
    with pytest.raises(oxkeeper.Error, match="no session 0x5"):
        oxkeeper_server.expire_session(5)
    with pytest.raises(oxkeeper.Error, match="missing.jsonl"):
        oxkeeper.Servers(import_file=tmp_path / "missing.jsonl")
    oxkeeper_server.close()
    with pytest.raises(oxkeeper.Error, match="have ended"):
        oxkeeper_server.restart()
