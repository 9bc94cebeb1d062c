//! The usual three-host setup, and the common mistakes in it.

use super::cluster::{HOME, Host, MACHINE_CHECKS, assert_line, cluster, in_parallel};

const NOT_RUNNING: &str = "Client port found: 2181. Client address: localhost. Client SSL: false.\n\
                           Error contacting service. It is probably not running.\n";

/// Cause and fix are in the `.out` file, on standard error of `status`, and in the doctor's report.
#[track_caller]
fn assert_explained(host: &Host, check: &str, parts: &[&str]) {
    host.eventually(parts, || host.out_file());
    host.eventually(parts, || host.status().notes());
    host.eventually(parts, || host.doctor(check));
}

#[track_caller]
fn assert_start_fails(host: &Host, result: &str, parts: &[&str]) {
    let run = host.run("zkServer.sh start");
    assert_eq!(run.stdout, format!("Starting zookeeper ... {result}\n"), "{run:?}");
    assert!(!run.is_ok);
    assert_line(&run.notes(), parts);
}

#[track_caller]
fn assert_no_faults(host: &Host, what: &str) {
    host.eventually(&["faults: 0"], || {
        let report = host.run(&format!("cd {HOME}/conf; oxkeeper doctor {what}")).stdout;
        let is_fault = |line: &&str| {
            let is_machine_check = MACHINE_CHECKS.iter().any(|check| line.contains(check));
            (line.starts_with("BROKEN") || line.starts_with("RISK")) && !is_machine_check
        };
        assert_line(&report, &["Looked at"]);
        format!("faults: {}\n{report}", report.lines().filter(is_fault).count())
    });
}

fn start_all(hosts: &[Host]) {
    hosts.iter().for_each(|host| drop(host.start()));
}

#[test]
fn the_guide_works() {
    in_parallel(&[three_hosts, pseudo_distributed, a_dead_server_is_replaced]);
}

fn three_hosts() {
    let Some(hosts) = cluster::<3>() else { return };
    let [zk1, zk2, zk3] = &hosts;
    let no_quorum = ["has no quorum", "server 2 at zk2:3888", "Start the other servers"];
    assert_line(&zk1.start(), &no_quorum);
    assert_explained(zk1, "no-quorum", &no_quorum);
    assert_line(&zk1.out_file(), &["Cannot open channel to 2 at election address zk2:3888"]);
    zk1.follow_advice("nobody", "no-quorum", false);
    let status = zk1.status();
    assert_eq!(status.stdout, NOT_RUNNING);
    assert!(!status.stderr.contains("leader") && !status.stderr.contains("follower"), "{status:?}");

    zk2.start();
    zk2.wait_until_serving();
    assert_eq!(zk2.status().notes(), "", "a member that is not started yet is no problem here");
    let down = zk2.findings_as("nobody").into_iter().find(|it| it["check"] == "server-down");
    let ssh = r#"ssh() { [ "$2" = zk3 ] && echo "$3"; }"#;
    zk3.user(&zk2.user(&format!("{ssh}; {}", down.unwrap()["next"].as_str().unwrap())));
    for host in &hosts {
        host.wait_until_healthy();
        let status = host.status();
        assert!(status.is_ok && status.notes().is_empty(), "{status:?}");
    }
    assert_no_faults(zk1, "zk1:2181,zk2:2181,zk3:2181");
    if let Some(listed) = Some(zk1.run("jps")).filter(|run| run.is_ok) {
        assert_line(&listed.stdout, &[" QuorumPeerMain"]);
    }
    assert_line(&zk1.user("oxkeeper help"), &["Usage: oxkeeper"]);
    zk1.user("zkCli.sh -server zk1:2181 create /a hello");
    zk3.eventually(&["hello"], || zk3.run("zkCli.sh get /a").stdout);

    for (bytes, named) in
        [(r"GET / HTTP/1.1\r\n\r\n", "HTTP"), (r"\x16\x03\x01\x02\x00\x01", "TLS")]
    {
        zk2.user(&format!("printf '{bytes}' > /dev/tcp/zk1/2181"));
        zk1.eventually(&[named, "client port", "10.31.0.2"], || zk1.out_file());
    }
}

/// One installation, three configurations, and one default admin port.
fn pseudo_distributed() {
    let Some([host]) = cluster() else { return };
    host.remove_server_lines();
    host.user(&format!(
        "cd {HOME}; for n in 1 2 3; do
           mkdir data/$n; echo $n > data/$n/myid
           sed \"s|^dataDir=.*|&/$n|; s|=2181|=218$n|\" conf/zoo.cfg > conf/zoo$n.cfg
           for m in 1 2 3; do echo server.$m=zk1:288$m:388$m >> conf/zoo$n.cfg; done
           sh bin/zkServer.sh start zoo$n.cfg
         done"
    ));
    let all = "zoo1.cfg zoo2.cfg zoo3.cfg";
    for what in
        ["zoo1.cfg", "zoo2.cfg", "zoo3.cfg", all, "localhost:2181,localhost:2182,localhost:2183"]
    {
        assert_no_faults(&host, what);
    }
    assert_eq!(host.run("zkServer.sh status zoo3.cfg").notes(), "");

    // After a reboot the pid file of one server may name another.
    host.user(&format!("zkServer.sh stop zoo3.cfg; cd {HOME}/data; cp 1/*.pid 3/"));
    assert_line(&host.user("zkServer.sh stop zoo3.cfg"), &["no zookeeper to stop"]);
    host.eventually(&["Mode: "], || host.run("zkServer.sh status zoo1.cfg").stdout);
    host.user(&format!("echo 1 > {HOME}/data/3/myid"));
    let run = host.run("zkServer.sh start zoo3.cfg");
    assert_eq!(run.stdout, "Starting zookeeper ... FAILED TO START\n");
    assert_line(&run.notes(), &["election port 3881 is taken", "myid"]);
}

/// The steps of docs/guide/ensembles.md: clients can write after each of them.
fn a_dead_server_is_replaced() {
    let Some([zk1, zk2, zk3, zk4]) = cluster() else { return };
    [&zk1, &zk2, &zk3].into_iter().for_each(|host| drop(host.start()));
    zk3.wait_until_serving();
    zk1.user("zkServer.sh stop");
    let write = |name: &str| {
        let create = format!("zkCli.sh -server zk2,zk3,zk4 create -s /{name}");
        zk4.eventually(&["Created"], || zk4.run(&create).stderr);
    };
    write("before");
    for host in [&zk2, &zk3, &zk4] {
        host.user(&format!("sed -i s/zk1:/zk4:/ {HOME}/conf/zoo.cfg"));
    }
    zk4.user(&format!("echo 1 > {HOME}/data/myid"));
    zk4.start();
    zk4.wait_until_serving();
    assert_line(&zk4.user("zkCli.sh ls /"), &["before"]);
    let mut survivors = [&zk2, &zk3];
    survivors.sort_by_key(|host| host.status().stdout.contains("leader"));
    for host in survivors {
        host.user("zkServer.sh stop");
        write("meanwhile");
        host.start();
        host.wait_until_serving();
    }
    zk4.wait_until_healthy();
}

#[test]
fn mistakes_in_the_setup_are_explained() {
    in_parallel(&[
        myid_was_copied,
        || own_name("sed 's/10.31.0.1 zk1/127.0.1.1\tzk1 alias/'", "name-loopback", "127.0.1.1"),
        || own_name("grep -v zk1", "name-unknown", "cannot be resolved"),
        || data_dir("data", "path-relative", "is relative"),
        || data_dir("$ZOOKEEPER_HOME/data", "path-variable", "$ZOOKEEPER_HOME is not expanded"),
        owned_by_root,
        ports_are_taken,
        server_lines_are_missing,
    ]);
}

fn myid_was_copied() {
    let Some([zk1, zk2]) = cluster() else { return };
    zk1.start();
    zk2.user(&format!("echo 1 > {HOME}/data/myid"));
    let cause = ["myid is 1", "this host is server.2", "echo 2 >"];
    assert_start_fails(&zk2, "FAILED TO START", &cause);
    assert_explained(&zk2, "myid-wrong", &cause);
    zk2.follow_advice("nobody", "myid-wrong", true);
    zk2.start();
    zk2.wait_until_serving();
}

fn own_name(edit: &str, check: &str, cause: &str) {
    let Some([zk1, zk2]) = cluster() else { return };
    zk1.root(&format!("hosts=$({edit} /etc/hosts); echo \"$hosts\" > /etc/hosts"));
    let parts = ["zk1", cause, "/etc/hosts"];
    assert_line(&zk1.start(), &parts);
    zk2.start();
    assert_explained(&zk1, check, &parts);
    zk1.follow_advice("nobody", check, true);
    assert_line(&zk1.user("cat /etc/hosts"), &["10.31.0.3 zk3"]);
    zk1.user("zkServer.sh restart");
    zk1.wait_until_serving();
}

/// `myid` is in the installation's `data`, and the server is started elsewhere.
fn data_dir(value: &str, check: &str, cause: &str) {
    let Some([host]) = cluster() else { return };
    host.set_data_dir(value);
    let parts = ["dataDir", cause, "absolute path", "dataDir=/opt/zookeeper/data"];
    assert_start_fails(&host, "FAILED TO START", &parts);
    assert_explained(&host, check, &parts);
    host.follow_advice("nobody", check, true);
    host.start();
}

fn owned_by_root() {
    let Some([host]) = cluster() else { return };
    host.root(&format!("chown -R root {HOME}/data"));
    let cause = ["cannot write dataDir", "owned by root", "chown -R nobody /opt/zookeeper/data"];
    assert_start_fails(&host, "FAILED TO WRITE PID", &cause);
    assert_explained(&host, "dir-owner", &cause);
    host.follow_advice("nobody", "dir-owner", true);

    host.root(&format!("chown -R root {HOME}/logs"));
    let cause = ["log directory", "owned by root", "chown -R nobody /opt/zookeeper/logs"];
    assert_start_fails(&host, "FAILED TO START", &cause);
    assert_line(&host.status().notes(), &cause);
    host.follow_advice("root", "dir-owner", true);

    host.remove_server_lines();
    host.set_data_dir("/var/lib/zookeeper");
    assert_start_fails(&host, "FAILED TO WRITE PID", &["cannot create dataDir", "mkdir -p"]);
    host.follow_advice("nobody", "dir-owner", true);
    host.start();

    // Never a chown of a directory that has other people's files.
    host.user("zkServer.sh stop");
    host.set_data_dir("/var/lib");
    host.follow_advice("nobody", "dir-owner", false);
}

fn ports_are_taken() {
    let Some([host]) = cluster() else { return };
    let listen = "import socket, sys, time; s = socket.create_server(('', int(sys.argv[1]))); \
                  print('ready', flush=True); time.sleep(600)";
    for port in ["2181", "3888", "2888"] {
        let other = host.user(&format!("python3 -c \"{listen}\" {port} > ready 2>&1 & echo $!"));
        host.eventually(&["ready"], || host.user("cat ready"));
        let cause = [port, "is taken by process", "python3", "top that process"];
        match port {
            // Only a leader needs it.
            "2888" => assert_line(&host.start(), &cause),
            _ => assert_start_fails(&host, "FAILED TO START", &cause),
        }
        assert_explained(&host, "port-taken", &cause);
        host.follow_advice("nobody", "port-taken", false);
        host.user(&format!("rm ready; kill {other}"));
    }
    host.user("zkServer.sh stop");
    host.root(&format!("python3 -c \"{listen}\" 8080 > ready 2>&1 &"));
    host.eventually(&["ready"], || host.user("cat ready"));
    assert_line(&host.start(), &["8080", "a process of another user", "admin.serverPort"]);
}

fn server_lines_are_missing() {
    let Some([zk1, zk2]) = cluster() else { return };
    zk2.remove_server_lines();
    let cause = ["no server.N lines", "standalone", "add a line server.N=HOST:2888:3888"];
    assert_line(&zk2.start(), &cause);
    assert_line(&zk2.out_file(), &["running in standalone mode"]);
    assert_explained(&zk2, "standalone", &cause);
    zk1.start();
    assert_explained(&zk1, "member-alone", &["server 2", "without the server.N lines"]);
}

#[test]
fn a_firewall_is_explained() {
    in_parallel(&[
        || firewall("drop", "2181", "client-port"),
        || firewall("drop", "2888", "quorum-port"),
        || firewall("drop", "3888", "election-port"),
        || firewall("drop", "2181, 2888, 3888", "server-down"),
        || firewall("reject", "2181", "client-port"),
        || firewall("reject", "2888", "no-leader"),
        || firewall("reject", "3888", "election-port"),
        || firewall("reject", "2181, 2888, 3888", "server-down"),
        // As firewalld does it.
        || firewall("reject with icmpx admin-prohibited", "2888", "quorum-port"),
    ]);
}

fn firewall(action: &str, ports: &str, check: &str) {
    let Some(hosts) = cluster::<3>() else { return };
    for host in &hosts {
        host.root(&format!(
            "nft 'add table inet f; add chain inet f in {{ type filter hook input priority 0; }}; \
             add rule inet f in iifname eth0 tcp dport {{ {ports} }} {action}'"
        ));
    }
    start_all(&hosts[..2]);
    let cure = ["firewall", "open TCP port", ports.trim_start_matches("2181, ")];
    assert_line(&hosts[2].start(), &cure);
    if ports == "2181" {
        // It serves, so `status` asks no other member.
        hosts[0].eventually(&cure, || hosts[0].out_file());
        hosts[0].eventually(&cure, || hosts[0].doctor(check));
        hosts[0].wait_until_serving();
        assert!(!hosts[0].status().notes().contains("firewall"));
        // The shell is still connecting when it says so.
        hosts[0].user("sleep 600 2>&- | zkCli.sh -server zk2:2181 > shell 2>&1 &");
        let notice = ["Cannot connect to zk2:2181", "firewall"];
        hosts[0].eventually(&notice, || hosts[0].run("cat shell").stdout);
        hosts[0].follow_advice("nobody", check, false);
    } else {
        assert_explained(&hosts[0], check, &cure);
    }
    hosts.iter().for_each(|host| drop(host.root("nft flush ruleset")));
    hosts[0].wait_until_healthy();
}
