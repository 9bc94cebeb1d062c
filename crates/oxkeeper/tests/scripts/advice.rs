//! The doctor's commands that need a real server, an installation or another user.

use super::cluster::{HOME, Host, assert_line, cluster, in_parallel};

/// A running single server with the node `/keep`, started in `dir` with an untidy configuration.
fn server_with_data(data_dir: &str, dir: &str) -> Option<Host> {
    let [host] = cluster()?;
    host.remove_server_lines();
    host.set_data_dir(data_dir);
    host.user(&format!(
        r"rm {HOME}/data/myid; sed -i 's/=/ = /; s/$/\r/' {HOME}/conf/zoo.cfg
          mkdir -p '{dir}'; cd '{dir}'; zkServer.sh start; zkCli.sh create /keep precious"
    ));
    Some(host)
}

#[track_caller]
fn assert_data_is_kept(host: &Host) {
    host.wait_until_serving();
    assert_line(&host.user("zkCli.sh get /keep"), &["precious"]);
}

#[test]
fn every_suggested_fix_keeps_the_data() {
    in_parallel(&[
        || moved("/opt/zookeeper/data # snapshots", "value-odd", "nobody"),
        || moved("/opt/zookeeper/data # snapshots", "value-odd", "root"),
        || moved("\"/opt/zookeeper/data\"", "value-odd", "nobody"),
        || moved("${ZOOKEEPER_HOME}/data", "path-variable", "nobody"),
        || moved("/tmp/zookeeper", "data-in-tmp", "nobody"),
        || moved("/tmp/zookeeper", "data-in-tmp", "root"),
        relative_and_stopped,
        started_once_as_root,
        a_log_directory_was_added,
    ]);
}

/// The server is running, and was started in another directory than the doctor.
fn moved(data_dir: &str, check: &str, user: &str) {
    let Some(host) = server_with_data(data_dir, "/tmp/some where") else { return };
    let refused = host.run("oxkeeper doctor --move dataDir=/tmp/elsewhere");
    assert!(!refused.is_ok && refused.stderr.contains("stop it first"), "{refused:?}");
    host.follow_advice(user, check, true);
    host.start();
    assert_data_is_kept(&host);
}

fn relative_and_stopped() {
    let Some(host) = server_with_data("data", "/tmp/some where") else { return };
    host.user("cd '/tmp/some where'; zkServer.sh stop");
    host.follow_advice("nobody", "path-relative", true);
    // Root's command must not start the server as root.
    host.follow_advice("root", "server-down", true);
    assert_data_is_kept(&host);
    host.user("zkServer.sh stop");
}

fn started_once_as_root() {
    let Some(host) = server_with_data("/opt/zookeeper/data", "/tmp") else { return };
    host.root("zkServer.sh restart; zkCli.sh create /more");
    let refused = host.run("zkServer.sh stop");
    assert_eq!(refused.stdout, "Stopping zookeeper ... FAILED TO STOP\n");
    assert!(!refused.is_ok && refused.stderr.contains("No permission"), "{refused:?}");
    assert_line(&host.run("zkServer.sh start").stdout, &["already running"]);
    host.root("zkServer.sh stop");
    host.follow_advice("nobody", "foreign-files", true);
    host.root(&format!("mkdir {HOME}/data/version-2/set-aside.old"));
    assert!(host.findings_as("nobody").iter().all(|found| found["check"] != "foreign-files"));
    host.root(&format!("rmdir {HOME}/data/version-2/set-aside.old"));
    host.user(&format!("mkdir {HOME}/data/version-2/incoming"));
    host.follow_advice("nobody", "history-left", true);
    assert_data_is_kept(&host);

    host.user(r"zkCli.sh create '/a b' x; zkCli.sh create '/a b/c'; zkCli.sh setquota -n 1 '/a b'");
    host.follow_advice("nobody", "quota-exceeded", false);
}

fn a_log_directory_was_added() {
    let Some(host) = server_with_data("/opt/zookeeper/data", "/tmp") else { return };
    host.user(&format!("oxkeeper doctor --set 'dataLogDir={HOME}/txn logs'"));
    host.follow_advice("root", "dirs-mixed-up", true);
    host.start();
    assert_data_is_kept(&host);
}

#[test]
fn a_missing_permission_is_not_taken_for_a_missing_file() {
    let Some(host) = server_with_data("/tmp/zookeeper/data", "/tmp") else { return };
    let (conf, config) = (format!("{HOME}/conf"), format!("{HOME}/conf/zoo.cfg"));
    let (stop, cleanup) = ("zkServer.sh stop", "zkCleanup.sh -n 3");
    let doctor = format!("oxkeeper doctor {config}");
    let scripts =
        [stop, cleanup, "zkServer.sh status", "zkServer.sh restart", "zkServer-initialize.sh"];
    for (closed, commands, message) in [
        (&*config, &scripts[..], "No permission to read"),
        (&*conf, &scripts[..], "No permission to read"),
        (&*conf, &[&*doctor], "Permission denied"),
        ("/tmp/zookeeper", &[stop], "Cannot read /tmp/zookeeper/data/zookeeper_server.pid"),
        ("/tmp/zookeeper", &["ZOO_DATADIR_AUTOCREATE_DISABLE=1 zkServer.sh stop"], "No permission"),
        ("/tmp/zookeeper", &[cleanup], "Permission denied"),
    ] {
        host.root(&format!("chmod 0 {closed}"));
        for command in commands {
            let run = host.run(command);
            assert!(!run.is_ok && run.stderr.contains(message), "{closed}, {command}: {run:?}");
        }
        host.root(&format!("chmod 755 {closed}"));
    }
    assert_data_is_kept(&host);
}
