//! `zk.sh`: all servers of a configuration at once.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use super::Prefix;

/// Says where it was sent, and runs the command here.
const SSH: &str = "#!/usr/bin/env bash\necho \"ssh $1 $2\"\nshift 2\nbash -c \"$*\"\n";

#[test]
fn servers_elsewhere_are_reached_with_ssh() {
    let prefix = Prefix::new();
    let ssh = prefix.path("ssh");
    fs::write(&ssh, SSH).expect("ssh");
    fs::set_permissions(&ssh, fs::Permissions::from_mode(0o755)).expect("chmod");
    prefix.config(&[
        "clientPort=2181",
        "server.1=zk1:2888:3888",
        "server.12 = [fe80::2]:2888:3888",
    ]);
    let env = [("ZK_SSH", ssh.to_str().expect("Unicode")), ("ZK_SSH_OPTS", "-4")];
    let found = "Client port found: 2181. Client address: localhost. Client SSL: false.";
    let expected: String = [("1", "zk1"), ("12", "fe80::2")]
        .iter()
        .flat_map(|(id, host)| {
            [format!("ssh -4 {host}"), found.to_owned(), "Mode: standalone".to_owned()]
                .map(|line| format!("server.{id} ({host}): {line}\n"))
        })
        .collect();
    prefix.run_with("zk.sh", &["status"], &env).check(&expected, 0);
    prefix.mood("silent");
    assert_eq!(prefix.run_with("zk.sh", &["status"], &env).code, 1, "one that is down is told");
}

#[test]
fn servers_that_share_a_machine_get_folders_of_their_own() {
    let prefix = Prefix::new();
    prefix.config(&[
        "clientPort=2181",
        "tickTime=2000",
        "server.1=localhost:2888:3888;2181",
        "server.2=127.0.0.1:2889:3889;2182",
    ]);
    let said = |text: &str| format!("server.1 (localhost): {text}\nserver.2 (127.0.0.1): {text}\n");
    let started = prefix.run("zk.sh", &["start"]);
    started.check(&said("Starting zookeeper ... STARTED"), 0);
    for id in ["1", "2"] {
        let file = |name: &str| {
            fs::read_to_string(prefix.path("data").join(id).join(name)).expect("a file of its own")
        };
        assert_eq!(file("myid"), format!("{id}\n"));
        let config = file("zoo.cfg");
        assert!(config.contains(&format!("dataDir={}/{id}\n", prefix.data())), "{config}");
        assert!(config.contains("tickTime=2000\n") && !config.contains("clientPort="), "{config}");
        assert!(super::is_alive(&file("zookeeper_server.pid")));
    }
    prefix.run("zk.sh", &["stop"]).check(&said("Stopping zookeeper ... STOPPED"), 0);
}

#[test]
fn errors_are_reported() {
    let prefix = Prefix::new();
    for (arguments, sentence) in [
        (&[][..], "Usage: "),
        (&["dance"], "Usage: "),
        (&["start"], "has no server.N lines; zkServer.sh is for a single server\n"),
        (&["start", "none.cfg"], "Unable to find config file at "),
    ] {
        let run = prefix.run("zk.sh", arguments);
        assert_eq!((run.stdout.as_str(), run.code), ("", 1));
        assert!(run.stderr.contains(sentence), "{arguments:?}: {}", run.stderr);
    }
    prefix.config(&["server.1=localhost:1:2;3", "server.2=localhost:4:5"]);
    let run = prefix.run("zk.sh", &["status"]);
    assert_eq!(run.code, 1);
    let sentence = "server.2 (localhost): no client port; write it behind the line: \
                    server.2=localhost:4:5;2181\n";
    assert!(run.stdout.contains(sentence), "{}", run.stdout);
}
