"""A login by kazoo: makes a node for the identity that the server found, and shows its ACL.

    login.py PORT SERVICE [NAME=VALUE...]      more options of kazoo's SASL client
"""

import logging
import sys

import kazoo.client
import kazoo.exceptions
import kazoo.security

PATIENCE_S = 20


def main(port, service, *options):
    sasl = {"mechanism": "GSSAPI", "service": service, **dict(option.split("=") for option in options)}
    client = kazoo.client.KazooClient(f"localhost:{port}", sasl_options=sasl)
    created = client.handler.async_result()

    # Only a request that is queued before the login is told of its refusal, so the listener sends it.
    def create(_state):
        acl = [kazoo.security.make_acl("auth", "", all=True)]
        created.set(client.create_async("/kazoo", b"data", acl=acl))
        return True

    client.add_listener(create)
    try:
        client.start_async()
        created.get(timeout=PATIENCE_S).get()
        acl, _ = client.get_acls("/kazoo")
        print("ids in the ACL:", ", ".join(f"{entry.id.scheme}:{entry.id.id}" for entry in acl))
        print("read back:", client.get("/kazoo")[0].decode())
        client.delete("/kazoo")
    except (kazoo.exceptions.KazooException, client.handler.timeout_exception) as why:
        print("!", type(why).__name__)
    finally:
        client.stop()
        client.close()


logging.disable()
main(*sys.argv[1:])
