import os
import queue
import uuid

from kazoo.client import KazooClient, KazooState
from kazoo.exceptions import ConnectionLoss, NodeExistsError, SessionExpiredError

tls_dir = os.environ.get("OXKEEPER_TLS_DIR")
client = KazooClient(
    os.environ["OXKEEPER_SERVERS"],
    timeout=10,
    auth_data=[("digest", "app:" + os.environ["APP_PASSWORD"])],
    use_ssl=tls_dir is not None,
    check_hostname=True,
    ca=f"{tls_dir}/ca.crt",
    certfile=f"{tls_dir}/tls.crt",
    keyfile=f"{tls_dir}/tls.key",
)
# A listener runs on the connection's thread, so it must not wait for a request.
states: queue.Queue[str] = queue.Queue()
client.add_listener(states.put)
client.start()

path = f"/workers/{uuid.uuid4()}"
while True:
    state = states.get()
    if state == KazooState.SUSPENDED:
        print("disconnected: pause the work", flush=True)
    elif state == KazooState.LOST:
        print("expired: the node is gone", flush=True)
    else:
        try:
            client.create(path, ephemeral=True)
        except NodeExistsError:
            pass  # The session has survived.
        except (ConnectionLoss, SessionExpiredError):
            continue  # Another state follows.
        print("registered: do the work", flush=True)
