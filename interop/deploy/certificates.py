"""A certificate authority, with the secret `keys` for the servers and a certificate for clients."""

import base64
import pathlib
import socket
import ssl

from network import run
from release import Release

REQUEST = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes"]


class Certificates:
    def __init__(self, release: Release) -> None:
        self._folder = release.node.folder
        self.ca, self.client = f"{self._folder}/ca.crt", f"{self._folder}/client.pem"
        run(*REQUEST, "-subj", "/CN=ca", "-keyout", self._folder / "ca.key", "-out", self.ca)
        own = self.issue()
        pathlib.Path(self.client).write_text(own["tls.key"] + own["tls.crt"])
        data = {name: base64.b64encode(text.encode()).decode() for name, text in self.issue().items()}
        release.cluster.create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, "data": data})

    def issue(self) -> dict[str, str]:
        """The files of a secret."""
        issuer = ["-addext", "basicConstraints=CA:false", "-CA", self.ca, "-CAkey", self._folder / "ca.key"]
        run(*REQUEST, *issuer, "-subj", "/CN=zk", "-keyout", self._folder / "tls.key", "-out", self._folder / "tls.crt")
        return {name: (self._folder / name).read_text() for name in ("tls.key", "tls.crt", "ca.crt")}

    def presented_by(self, address: str) -> str:
        context = ssl.create_default_context(cafile=self.ca)
        context.check_hostname = False
        context.load_cert_chain(self.client)
        with context.wrap_socket(socket.create_connection((address, 2281))) as connection:
            return ssl.DER_cert_to_PEM_cert(connection.getpeercert(True) or b"")
