"""A Kerberos server (MIT's) with a realm of its own, on a free port of 127.0.0.1.

    run.sh kdc FOLDER [--realm NAME] [--rc4] [--kdc-conf TEXT]

Fills FOLDER, says what is in it and serves until Ctrl-C or SIGTERM. Nothing outside of FOLDER is
written, and FOLDER stays. Programs find the server by KRB5_CONFIG=FOLDER/krb5.conf, Java by
-Djava.security.krb5.conf=FOLDER/krb5.conf.
"""

import argparse
import os
import pathlib
import signal
import subprocess
import sys
import time

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent))

import peers  # noqa: E402

REALM = "OXKEEPER.TEST"
PATIENCE_S = 30.0

ENCRYPTION_TYPES = {
    "aes256-sha1": "aes256-cts-hmac-sha1-96",
    "aes128-sha1": "aes128-cts-hmac-sha1-96",
    "aes256-sha2": "aes256-cts-hmac-sha384-192",
    "aes128-sha2": "aes128-cts-hmac-sha256-128",
}

# The keytab of each client has the name of its principal's first part.
CLIENTS = ("alice", "bob/host.example.org", "carol", "client")
# kazoo's tests want the address as the host.
SERVERS = ("zookeeper/localhost", "zookeeper/127.0.0.1")

KRB5_CONF = """\
[libdefaults]
    default_realm = {realm}
    dns_lookup_kdc = false
    dns_lookup_realm = false
    dns_canonicalize_hostname = false
    rdns = false
    udp_preference_limit = 1
    permitted_enctypes = {types}
    allow_weak_crypto = {weak}
    allow_rc4 = {weak}
    default_ccache_name = FILE:{folder}/tickets

[realms]
    {realm} = {{
        kdc = 127.0.0.1:{port}
    }}
"""

KDC_CONF = """\
[kdcdefaults]
    kdc_listen = 127.0.0.1:{port}
    kdc_tcp_listen = 127.0.0.1:{port}

[realms]
    {realm} = {{
        database_module = db2
        key_stash_file = {folder}/kdc/stash
        supported_enctypes = {salted_types}
        master_key_type = aes256-cts-hmac-sha1-96
        max_life = 1d
        max_renewable_life = 7d
    }}

[dbmodules]
    db_module_dir = {plugins}
    db2 = {{
        db_library = db2
        database_name = {folder}/kdc/principal
    }}

[logging]
    kdc = FILE:{folder}/kdc/log
    admin_server = FILE:{folder}/kdc/log
"""

CONTENTS = """\
{folder}: the realm {realm}, its server is on 127.0.0.1:{port}
  krb5.conf          for clients and ZooKeeper servers
  server.keytab      {servers}: the keys that the realm has now, one of each type
  old.keytab         zookeeper/localhost: only the keys before those, with a lower version number
  wrong.keytab       zookeeper/localhost: the right version number, but other keys
  {one_type}
                     zookeeper-TYPE/localhost: a key of this type only
  {clients}
                     {client_names}
  tickets            where kinit puts tickets
"""


class Kdc:
    """The server as a context manager; leaving it stops the server. `folder` must exist."""

    def __init__(self, folder, realm=REALM, rc4=False, kdc_conf=""):
        self.folder = pathlib.Path(folder).resolve()
        self.realm = realm
        self.rc4 = rc4
        self.kdc_conf = kdc_conf
        self.port = peers.free_ports(1)
        self.programs = peers.peer_dir("kerberos") / "bin"
        self.env = {
            **os.environ,
            "KRB5_CONFIG": str(self.folder / "krb5.conf"),
            "KRB5_KDC_PROFILE": str(self.folder / "kdc" / "kdc.conf"),
            "PATH": f"{self.programs}:{os.environ['PATH']}",
        }
        self.env.pop("KRB5CCNAME", None)

    def __enter__(self):
        self._configure()
        self.run("kdb5_util", "create", "-s", "-r", self.realm, "-P", "of no use to others")
        self.admin(*self._principals())
        self._process = subprocess.Popen(
            [self.programs / "krb5kdc", "-n", "-r", self.realm, "-P", self.folder / "kdc" / "pid"],
            env=self.env, cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
        )
        try:
            self._wait_until_serving()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        peers.stop(self._process)

    def admin(self, *lines):
        """Runs lines of kadmin.local, also while the server runs."""
        answer = self.run("kadmin.local", "-r", self.realm, typed="".join(f"{line}\n" for line in lines))
        # Its exit code says nothing about the lines.
        failed = [line for line in answer.splitlines() if " while " in line]
        if failed:
            raise RuntimeError("kadmin.local: " + "; ".join(failed))

    def keytab(self, name):
        return self.folder / f"{name}.keytab"

    def contents(self):
        return CONTENTS.format(
            folder=self.folder, realm=self.realm, port=self.port, servers=", ".join(SERVERS),
            one_type=", ".join(f"{name}.keytab" for name in ENCRYPTION_TYPES),
            clients=", ".join(f"{first_part(name)}.keytab" for name in CLIENTS),
            client_names=", ".join(CLIENTS),
        )

    def _wait_until_serving(self):
        deadline = time.monotonic() + PATIENCE_S
        while not peers.is_listening(self.port):
            if self._process.poll() is not None or time.monotonic() > deadline:
                log = (self.folder / "kdc" / "log").read_text(errors="replace")
                raise RuntimeError(f"the Kerberos server does not serve; its log:\n{log}")
            time.sleep(0.02)

    def _configure(self):
        (self.folder / "kdc").mkdir()
        plugins = next(self.programs.parent.glob("root/usr/lib/*/krb5/plugins/kdb"))
        values = {
            "folder": self.folder, "realm": self.realm, "port": self.port, "plugins": plugins,
            "types": " ".join(ENCRYPTION_TYPES.values()) + (" rc4-hmac" if self.rc4 else ""),
            "weak": str(self.rc4).lower(),
            "salted_types": " ".join(f"{name}:normal" for name in ENCRYPTION_TYPES.values()),
        }
        (self.folder / "krb5.conf").write_text(KRB5_CONF.format(**values))
        (self.folder / "kdc" / "kdc.conf").write_text(KDC_CONF.format(**values) + self.kdc_conf)

    def _principals(self):
        """Lines that make all principals; each `ktadd` makes new keys with the next version number."""
        server = SERVERS[0]
        yield f"addprinc -randkey {server}"
        yield f"ktadd -k {self.folder}/kdc/passing.keytab {server}"
        yield f"ktadd -k {self.keytab('wrong')} {server}"
        # Versions are counted anew.
        yield f"delprinc -force {server}"
        yield f"addprinc -randkey {server}"
        yield f"ktadd -k {self.keytab('old')} {server}"
        yield f"ktadd -k {self.keytab('server')} {server}"
        for name in SERVERS[1:]:
            yield f"addprinc -randkey {name}"
            yield f"ktadd -k {self.keytab('server')} {name}"
        for name, encryption in ENCRYPTION_TYPES.items():
            yield f"addprinc -randkey -e {encryption}:normal zookeeper-{name}/localhost"
            yield f"ktadd -k {self.keytab(name)} -e {encryption}:normal zookeeper-{name}/localhost"
            # Else sessions get keys of the type that all servers know.
            yield f"setstr zookeeper-{name}/localhost session_enctypes {encryption}"
        for name in CLIENTS:
            yield f"addprinc -randkey {name}"
            yield f"ktadd -k {self.keytab(first_part(name))} {name}"

    def run(self, program, *args, typed=""):
        done = subprocess.run(
            [self.programs / program, *args], env=self.env, cwd=self.folder, input=typed, text=True,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE_S,
        )
        if done.returncode != 0:
            raise RuntimeError(f"{program} ended with code {done.returncode}: {done.stdout}")
        return done.stdout


def end_on_sigterm(code):
    """As on Ctrl-C: leaves through the tidying up, which a second signal does not interrupt."""

    def end(*_):
        signal.signal(signal.SIGTERM, signal.SIG_IGN)
        sys.exit(code)

    signal.signal(signal.SIGTERM, end)


def first_part(principal):
    return principal.split("/")[0]


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("folder", type=pathlib.Path)
    parser.add_argument("--realm", default=REALM)
    parser.add_argument("--rc4", action="store_true")
    parser.add_argument("--kdc-conf", default="", help="appended to kdc.conf")
    args = parser.parse_args()
    end_on_sigterm(0)
    args.folder.mkdir(parents=True, exist_ok=True)
    if any(args.folder.iterdir()):
        print(f"kdc: {args.folder} is not empty", file=sys.stderr)
        return 2
    try:
        with Kdc(args.folder, args.realm, args.rc4, args.kdc_conf) as kdc:
            print(kdc.contents(), end="", flush=True)
            signal.pause()
    except KeyboardInterrupt:
        return 0
    except (peers.PeerMissing, RuntimeError) as why:
        print(f"kdc: {why}", file=sys.stderr)
        return 2


if __name__ == "__main__":
    sys.exit(main())
