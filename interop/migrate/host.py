"""`oxkeeper migrate` on one server: its examples, its findings, another user and a supervisor."""

import json
import os
import pathlib
import shutil
import socket
import subprocess
import time

from daemons import Daemon, kill, workspace

import peers
from ensembles import TIMEOUT_S, expect, wait_until

NOBODY = 65534


def shell(line: str) -> str:
    done = subprocess.run(["bash", "-c", line], capture_output=True, text=True, timeout=TIMEOUT_S)
    expect(done.returncode == 0, f"{line}: {done.stdout}{done.stderr}")
    return done.stdout


def files(folder: pathlib.Path) -> dict[pathlib.Path, int]:
    return {path: path.stat().st_mtime_ns for path in folder.rglob("*") if path.name != "server.out"}


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def started(server: Daemon, command: str) -> Daemon:
    server.start(command)
    server.wait_until_serving()
    return server


def the_examples_work(folder: pathlib.Path) -> None:
    server = Daemon(folder)
    started(server, server.java_command(flags=["-Djute.maxbuffer=3000000"]))
    program = peers.ox_binary()
    lines = [line.split("   ")[0] for line in shell(f"{program} migrate --help").splitlines()]
    examples = [line.replace("oxkeeper", str(program), 1) for line in lines if line.startswith("  oxkeeper ")]
    before = files(folder)
    for example, kind in zip(examples, ("java", "ox", "java"), strict=True):
        expect("swap" not in example or files(folder) == before, "the check has written")
        shell(f'script -qec "{example}" /dev/null <<< y')
        server.expect_kind(kind)
        shell(f"grep -qa jute.maxbuffer=3000000 /proc/{server.pid()}/cmdline")
    server.migrate("rollback", text="already")


def a_renamed_program_finds_its_server(folder: pathlib.Path) -> None:
    server = Daemon(folder)
    started(server, server.java_command())
    program = shutil.copy(peers.ox_binary(), folder / "renamed")
    for action, kind in (("swap", "ox"), ("rollback", "java")):
        shell(f"{program} migrate {action} {server.config} --yes")
        server.expect_kind(kind)


def what_would_stop_is_found_and_nothing_is_swapped(folder: pathlib.Path) -> None:
    server = Daemon(folder)
    flags = ["-Dfile.encoding=GBK", "-Dcom.sun.management.jmxremote.port=9999"]
    flags += ["-Dcom.sun.management.jmxremote.authenticate=false", "-Dcom.sun.management.jmxremote.ssl=false"]
    started(server, server.java_command("3.5", flags))
    pid, settings = server.pid(), server.config.read_text()

    def topics(code: int) -> dict[str, bool]:
        findings = json.loads(server.migrate("check", "--json", code=code))["findings"]
        expect(all(finding["fix"] for finding in findings), str(findings))
        return {finding["topic"]: finding["stops"] for finding in findings}

    found = topics(0)
    expect(found == dict.fromkeys(("locale", "JMX", "version", "memory limit"), False), str(found))
    shell(f"{peers.ox_binary()} create /zookeeper/limits --servers 127.0.0.1:{server.port}")
    expect("tenant limits" in topics(0), "limits that a client of Java has written are not reported")
    key_store = "secureClientPort=2281\nssl.keyStore.location=/missing.jks\n"
    key_store += "serverCnxnFactory=org.apache.zookeeper.server.NettyServerCnxnFactory"
    for line, topic in (("authProvider.1=com.example.Ldap", "plug-in"), (key_store, "key store or login")):
        server.config.write_text(f"{settings}{line}\n")
        expect(topics(1).get(topic, False), f"{line}: {topics(1)}")
        server.migrate("swap", code=1, text="nothing was changed")
    expect(server.pid() == pid, "Java was restarted")


def admin_findings(server: Daemon) -> dict[str, str]:
    findings = json.loads(server.migrate("check", "--json"))["findings"]
    return {it["topic"]: f"{it['what']}; {it['fix']}" for it in findings if it["topic"].startswith("admin")}


def a_port_that_the_swap_opens_is_named(folder: pathlib.Path) -> None:
    server, port = Daemon(folder), peers.free_ports(1)
    settings = server.config.read_text()
    # Without this setting, 3.10 has no admin server.
    server.config.write_text(settings.replace("admin.enableServer=false", f"admin.serverPort={port}"))
    started(server, server.java_command("3.10"))
    expect(not listens(port), "Java has an admin server")
    found = admin_findings(server)
    expect(list(found) == ["admin port"] and f"opens the admin port {port}" in found["admin port"], str(found))
    server.migrate("swap")
    wait_until(lambda: listens(port), "the admin port is open")
    server.migrate("rollback")
    server.config.write_text(settings)
    expect(not admin_findings(server), "a port that stays closed is reported")


def the_jobs_that_will_need_a_login_are_named(folder: pathlib.Path) -> None:
    port = peers.free_ports(1)
    server = Daemon(folder, f"admin.enableServer=true\nadmin.serverPort={port}\nadmin.rateLimiterIntervalInMS=0\n")
    settings = server.config.read_text()

    def snapshot(header: str) -> str:
        url = f"http://127.0.0.1:{port}/commands/snapshot"
        return shell(f"curl -s --noproxy '*' -o /dev/null -w '%{{http_code}}' -H '{header}' {url}")

    job, token = "Authorization: digest job:any", f"@{server.data}/version-2/oxkeeper.token"
    started(server, server.java_command())
    wait_until(lambda: listens(port), "Java's admin port is open")
    expect(snapshot(job) == "200", "Java refuses the job")
    found = admin_findings(server)
    expect("127.0.0.1 only" in found["admin port"], str(found))
    expect(all(text in found["admin commands"] for text in ("/commands/snapshot", "openRoot", token)), str(found))
    expect("shed_connections" not in found["admin commands"], "3.9 has no such command")
    server.migrate("swap")
    wait_until(lambda: listens(port), "the admin port is open")
    expect((snapshot(job), snapshot(token)) == ("403", "200"), "the finding is not true")

    server.migrate("rollback")
    wait_until(lambda: listens(port), "Java's admin port is open")
    server.config.write_text(f"{settings}oxkeeper.admin.openRoot=true\n")
    expect("admin commands" not in admin_findings(server), "jobs that go on working are reported")
    server.migrate("swap")
    wait_until(lambda: listens(port), "the admin port is open")
    expect(snapshot(job) == "200", "openRoot does not admit the job")


def a_snapshot_that_is_being_rewritten_is_awaited(folder: pathlib.Path) -> None:
    server = Daemon(folder)
    started(server, server.java_command())
    create = f"{peers.ox_binary()} create --servers 127.0.0.1:{server.port}"
    shell(f"{create} /before")
    kill(server.pid_file)
    started(server, server.java_command())
    shell(f"{create} /after")
    # As after a full sync, only the newest snapshot covers a gap in the logs.
    (server.data / "version-2/log.1").unlink()
    snapshot = max(server.data.glob("version-2/snapshot.*"))
    content = snapshot.read_bytes()
    snapshot.write_bytes(content[:100])
    server.migrate("check", code=1, text="log-gap")
    # The snapshot stays recent, however slowly the check starts.
    os.utime(snapshot, (time.time(), time.time() + TIMEOUT_S))
    with subprocess.Popen(server.migrate_command("check"), stderr=subprocess.PIPE, stdout=subprocess.DEVNULL) as check:
        assert check.stderr
        expect(any(b"is writing a snapshot" in line for line in check.stderr), "the check does not wait")
        snapshot.write_bytes(content)
        expect(check.wait(TIMEOUT_S) == 0, "the complete snapshot is refused")


def the_server_keeps_its_user(folder: pathlib.Path) -> None:
    # Other users cannot always reach the checkout.
    shutil.copytree(peers.peer_dir("java"), folder / "java")
    program = shutil.copy(peers.ox_binary(), folder / "oxkeeper")
    server = Daemon(folder)
    start = server.java_command().replace(str(peers.peer_dir("java")), str(folder / "java"))
    shell(f"touch {server.pid_file} {server.data}/server.out; chown -R {NOBODY} {server.data}")
    started(server, start.replace("setsid", f"setsid setpriv --reuid {NOBODY} --regid {NOBODY} --clear-groups"))
    epoch = server.data / "version-2/currentEpoch"
    epoch.write_text("0")
    expect("cannot write" in shell(f"! {program} migrate check"), "the file of root is not named")
    epoch.unlink()
    for action, kind in (("swap", "ox"), ("rollback", "java")):
        shell(f"{program} migrate {action} --yes")
        server.expect_kind(kind)
        expect(os.stat(f"/proc/{server.pid()}/stat").st_uid == NOBODY, f"{kind} runs as another user")


def a_supervisor_must_keep_the_flags(folder: pathlib.Path) -> None:
    server = Daemon(folder)
    flag = "-Dzookeeper.DigestAuthenticationProvider.superDigest=super:lK75jTNcA+U9vtVEw5vB51mj/w4="
    java, stop = server.java_command(flags=[flag]), f"kill $(cat {server.pid_file})"
    started(server, java)
    options = ["--stop-java", stop, "--stop-oxkeeper", stop, "--start-java", java, "--start-oxkeeper"]
    program = [str(peers.ox_binary()), "server"]
    other = server.data / "other.cfg"
    other.write_text(server.config.read_text().replace("snapCount", "#"))
    for words in ([server.config], [f"{flag}x", server.config], [flag, other]):
        lost = "snapCount" if other in words else "superDigest"
        server.migrate("swap", *options, server.detached([*program, *map(str, words)]), code=1, text=lost)
        server.expect_kind("java")
    server.migrate("swap", *options, server.detached([*program, flag, str(server.config)]))
    server.expect_kind("ox")
    kill(server.pid_file)
    server.migrate("rollback")
    server.expect_kind("java")


def an_argument_file_counts(folder: pathlib.Path) -> None:
    server = Daemon(folder)
    arguments = server.data / "arguments"
    arguments.write_text(f"-cp {peers.java_class_path()} -Djute.maxbuffer=3000000 {peers.JAVA_MAIN} {server.config}")
    started(server, server.detached(["java", "@arguments"]))
    without_flag = server.detached([str(peers.ox_binary()), "server", str(server.config)])
    server.migrate("swap", "--start-oxkeeper", without_flag, code=1, text="jute.maxbuffer")
    for action, kind in (("swap", "ox"), ("rollback", "java")):
        server.migrate(action)
        server.expect_kind(kind)
    content = arguments.read_text()
    server.migrate("swap")
    arguments.unlink()
    server.migrate("rollback", code=1, text="--start-java")
    other = server.data / "other"
    other.write_text(content)
    server.migrate("rollback", "--start-java", server.detached(["java", f"@{other}"]))

    def an_edit_stops_the_swap() -> bool:
        other.write_text(content.replace("-Djute.maxbuffer=3000000", ""))
        done = subprocess.run(server.migrate_command("swap", "--dry-run"), capture_output=True, text=True)
        return done.returncode == 1 and "flags are unknown" in done.stderr

    # The start of a process is known only to a second.
    wait_until(an_edit_stops_the_swap, "an edited argument file stops the swap")
    other.unlink()
    server.migrate("swap", code=1, text=f"@{other} is gone")


def the_running_server_counts(folder: pathlib.Path) -> None:
    server, flag = Daemon(folder), "-Dzookeeper.extendedTypesEnabled=true"
    started(server, server.java_command())
    server.migrate("swap", "--start-oxkeeper", "false", "--start-java", "false", code=1, text="WITHOUT ITS SUPERVISOR")
    server.migrate("swap")
    kill(server.pid_file)
    started(server, server.detached([str(peers.ox_binary()), "server", flag, str(server.config)]))
    server.migrate("rollback", code=1, text="would lose zookeeper.extendedTypesEnabled")

    # As after a swap that was killed.
    kill(server.pid_file)
    (server.data / "oxkeeper.migration.unfinished").touch()
    started(server, server.java_command(flags=[flag]))
    server.migrate("swap")
    shell(f"grep -qa extendedTypesEnabled /proc/{server.pid()}/cmdline")
    server.migrate("rollback")

    settings = server.config.read_text()
    copy = shutil.copy(server.config, folder / "zoo.cfg.bak")
    expect("name that file" in shell(f"! {peers.ox_binary()} migrate check {copy} 2>&1"), "a copy is judged")
    (folder / "empty").mkdir()
    server.config.write_text(f"{settings}dataDir={folder}/empty\n")
    server.migrate("swap", code=1, text="the files end earlier")
    kill(server.pid_file)
    server.config.write_text(f"{settings}authProvider.1=com.example.Ldap\n")
    server.migrate("swap", code=1, text="plug-in")


def the_way_back_must_be_open(folder: pathlib.Path) -> None:
    shutil.copytree(peers.peer_dir("java"), folder / "java")
    shell(f"mkdir {folder}/log && mount -t tmpfs -o size=4m tmpfs {folder}/log")
    server = Daemon(folder, f"dataLogDir={folder}/log\n")
    started(server, server.java_command().replace(str(peers.peer_dir("java")), str(folder / "java")))
    server.migrate("check")
    shell(f"! cat /dev/zero >{folder}/log/filler")
    server.migrate("check", code=1, text="no room")
    (folder / "log/filler").unlink()
    (folder / "java").rename(folder / "moved")
    server.migrate("check", code=1, text="class path")
    shell(f"umount --lazy {folder}/log")


def a_rollback_ends_no_protection(folder: pathlib.Path) -> None:
    server = Daemon(folder)
    started(server, server.java_command())
    settings = server.config.read_text()
    server.config.write_text(f"{settings}audit.enable=yes\nsslquorum=true\n")
    findings = json.loads(server.migrate("check", "--json", code=1))["findings"]
    expect([finding["topic"] for finding in findings] == ["configuration"] * 2, str(findings))
    server.config.write_text(settings)
    server.migrate("swap")
    provider = "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider"
    for line in ("oxkeeper.tls.dir=/tls", f"metricsProvider.httpsPort=7001\n{provider}"):
        server.config.write_text(f"{settings}{line}\n")
        server.migrate("rollback", code=1, text=line.split("=")[0])
    server.config.write_text(settings)

    ox = f"OXKEEPER_SERVERS=127.0.0.1:{server.port} {peers.ox_binary()}"
    shell(f"{ox} role grant admin --capability all")
    shell(f"printf secret | {ox} user add admin --role admin --password-stdin")
    shell(f"{ox} access enable --yes")
    shell(f"{ox} create /early --acl auth::cdrwa --auth digest:admin:secret")
    server.migrate("rollback", code=1, text="access disable")
    kill(server.pid_file)
    server.migrate("rollback", code=1, text="access disable")

    # Each session is two transactions, so the node gets into a snapshot.
    server.config.write_text(f"{settings}snapCount=2\n")
    snapshots = set(server.data.glob("version-2/snapshot.*"))
    started(server, server.detached([str(peers.ox_binary()), "server", str(server.config)]))
    shell(f"for _ in 1 2 3; do {ox} ls /; done")
    wait_until(lambda: set(server.data.glob("version-2/snapshot.*")) != snapshots, "a snapshot is written")
    server.migrate("rollback", code=1, text="access disable")
    shell(f"{ox} create /late --acl auth::cdrwa --auth digest:admin:secret")
    shell(f"{ox} access disable --yes --auth digest:admin:secret")
    server.migrate("rollback", code=1, text="ACL of /early, /late:")
    shell(f"{ox} cli --auth digest:admin:secret setAcl /early auth::cdrwa")
    shell(f"{ox} rm /late --auth digest:admin:secret")

    kill(server.pid_file)
    shell(f"{ox} tls init --hosts localhost {folder}/tls")
    server.config.write_text(f"{settings}oxkeeper.tls.dir={folder}/tls/localhost\noxkeeper.tls.mode=prefer\n")
    started(server, server.detached([str(peers.ox_binary()), "server", str(server.config)]))
    server.config.write_text(f"{settings}audit.enable=yes\n")
    server.migrate("rollback", code=1, text="uses TLS")
    kill(server.pid_file)
    server.migrate("rollback", text="Java starts with this")
    shell(f"{ox} get /early --auth digest:admin:secret")
    server.expect_kind("java")


def another_ensemble_is_no_quorum(folder: pathlib.Path) -> None:
    def voters(*ids: int) -> str:
        return "".join(f"server.{n}=127.0.0.1:{peers.free_ports(1)}:{peers.free_ports(1)}\n" for n in ids)

    program, settings = str(peers.ox_binary()), voters(2, 3)
    alone, strangers = Daemon(folder, voters(1, 2, 3), 1), [Daemon(folder, settings, n) for n in (2, 3)]
    alone.start(alone.java_command())
    for server in strangers:
        server.start(server.detached([program, "server", str(server.config)]))
    for server in strangers:
        server.wait_until_serving()
    wait_until(lambda: "not currently serving" in alone.srvr(), "Java answers")
    addresses = ",".join(f"127.0.0.1:{server.port}" for server in strangers)
    ox = f"XDG_CONFIG_HOME={folder}/config {program}"

    def has_quorum(variables: str, options: str = "") -> bool:
        report = json.loads(shell(f"{variables} {ox} migrate check {alone.config} --json {options} || [ $? = 1 ]"))
        return all(finding["topic"] != "quorum" for finding in report["findings"])

    shell(f"{ox} context add other --servers {addresses}")
    expect(has_quorum("", "--context other"), "the servers of --context were not asked")
    for variables in (f"OXKEEPER_SERVERS={addresses}", "OXKEEPER_CONTEXT=other"):
        expect(not has_quorum(variables), f"the servers of {variables} were counted")
    shell(f"{ox} context use other")
    expect(not has_quorum(""), "the servers of the current context were counted")


def main() -> None:
    for test in (
        the_examples_work,
        a_renamed_program_finds_its_server,
        what_would_stop_is_found_and_nothing_is_swapped,
        a_port_that_the_swap_opens_is_named,
        the_jobs_that_will_need_a_login_are_named,
        a_snapshot_that_is_being_rewritten_is_awaited,
        the_server_keeps_its_user,
        a_supervisor_must_keep_the_flags,
        an_argument_file_counts,
        the_running_server_counts,
        the_way_back_must_be_open,
        a_rollback_ends_no_protection,
        another_ensemble_is_no_quorum,
    ):
        with workspace() as folder:
            test(folder)
        print(f"migrate: {test.__name__} ok")


if __name__ == "__main__":
    main()
