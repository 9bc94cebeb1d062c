import threading

from kazoo.client import KazooClient


def test_a_write_survives_the_leader(oxkeeper_ensemble):
    client = KazooClient(oxkeeper_ensemble.address)
    client.start()
    client.create("/order", b"paid")
    oxkeeper_ensemble.kill_leader()
    assert client.retry(client.get, "/order")[0] == b"paid"
    client.stop()


def test_an_expiry_is_noticed(oxkeeper_server):
    client, lost = KazooClient(oxkeeper_server.address), threading.Event()
    client.start()
    client.add_listener(lambda state: lost.set() if state == "LOST" else None)
    oxkeeper_server.expire_session(client.client_id[0])
    assert lost.wait(60)
    client.stop()
