use std::fs;

use super::host::{Host, Server};

const AS_SERVICE_USER: &str = "setpriv --reuid 1001 --regid 1001 --clear-groups";

/// Starts a server and has it store one node.
fn start_and_write(host: &Host, launcher: &str, node: &str) -> Server {
    let mut server = host.start(launcher, "");
    server.wait_until(|_| host.serves("127.0.0.1"));
    host.shell(&format!("create {node}"));
    server
}

fn assert_refused(mut server: Server, reason: &str) {
    server.wait_until(|server| server.log().contains(reason));
    assert!(!server.process.wait().unwrap().success());
}

/// Makes a system call fail on the data directories and the lock file.
fn injecting(host: &Host, call: &str, error: &str) -> String {
    let data = host.path("data");
    format!(
        "strace -D -f -qq -o /dev/null -P {data} -P {data}/version-2 -P {data}/oxkeeper.lock \
         -e trace={call} -e inject={call}:error={error}"
    )
}

#[test]
fn a_file_system_without_directory_fsync_or_flock_is_used_with_a_warning() {
    for (call, error, warning) in [
        ("fsync", "EINVAL", "Cannot fsync directory"),
        ("fsync", "EOPNOTSUPP", "Cannot fsync directory"),
        ("flock", "ENOLCK", "Continuing without a lock"),
        ("flock", "ENOSYS", "Continuing without a lock"),
    ] {
        let Some(host) = Host::new() else { return };
        host.configure("");
        host.run("mkdir -p data/version-2");
        let server = start_and_write(&host, &injecting(&host, call, error), "/a");
        assert_eq!(server.log().matches(warning).count(), 1, "{}", server.log());
    }
}

#[test]
fn an_io_error_of_directory_fsync_is_not_ignored() {
    let Some(host) = Host::new() else { return };
    host.configure("");
    host.run("mkdir -p data/version-2");
    assert_refused(host.start(&injecting(&host, "fsync", "EIO"), ""), "Input/output error");
}

#[test]
fn a_lock_file_of_root_keeps_the_service_user_out_only_while_it_is_held() {
    let Some(host) = Host::new() else { return };
    host.configure("");
    host.run("mkdir -p data/version-2; chown -R 1001 data");
    let changes = ["true", "chmod 600 data/oxkeeper.lock", "chown 0 data"];
    for (round, change) in changes.iter().enumerate() {
        let as_root = start_and_write(&host, "", &format!("/root{round}"));
        host.run(&format!("chown 0 data/oxkeeper.lock; {change}"));
        assert_refused(host.start(AS_SERVICE_USER, ""), "is in use by another server");
        drop(as_root);
        let _service = start_and_write(&host, AS_SERVICE_USER, &format!("/service{round}"));
        host.shell(&format!("stat /root{round}"));
        assert_refused(host.start("", ""), "is in use by another server");
    }
}

#[test]
fn new_data_is_closed_to_other_accounts_and_may_become_read_only() {
    let Some(host) = Host::new() else { return };
    host.configure("");
    host.run("mkdir data; chown 1001 data");
    drop(start_and_write(&host, AS_SERVICE_USER, "/first"));
    let output = host.run("stat -c %A data/version-2; chmod a-w data/version-2/*");
    assert!(output.trim().ends_with("---"), "{output}");
    let _again = start_and_write(&host, AS_SERVICE_USER, "/first/second");
}

#[test]
fn one_directory_may_have_two_names() {
    for (link, log_dir) in [
        ("ln -s data logs", "logs"),
        ("mkdir logs; mount --bind data logs", "logs"),
        ("mkdir logs; ln -s ../data/version-2 logs/version-2", "logs"),
        ("true", "data/../data"),
    ] {
        let Some(host) = Host::new() else { return };
        host.run(&format!("mkdir -p data/version-2; {link}"));
        host.configure(&format!("dataLogDir={}", host.path(log_dir)));
        drop(start_and_write(&host, "", "/first"));
        let _again = start_and_write(&host, "", "/first/second");
    }
}

#[test]
fn without_force_sync_the_log_goes_to_the_page_cache() {
    let Some(host) = Host::new() else { return };
    host.configure("forceSync=no");
    let server = start_and_write(&host, "", "/a");
    let process = format!("/proc/{}", server.process.id());
    let mut descriptors = fs::read_dir(format!("{process}/fd")).unwrap().flatten();
    let log = descriptors.find(|entry| {
        fs::read_link(entry.path()).is_ok_and(|file| file.ends_with("version-2/log.1"))
    });
    let info = format!("{process}/fdinfo/{}", log.unwrap().file_name().display());
    let info = fs::read_to_string(info).unwrap();
    let flags = info.lines().find_map(|line| line.strip_prefix("flags:")).unwrap();
    let flags = u32::from_str_radix(flags.trim(), 8).unwrap();
    assert_eq!(flags & rustix::fs::OFlags::DIRECT.bits(), 0);
}

#[test]
fn the_doctor_does_not_call_a_myid_missing_that_it_may_not_read() {
    let Some(host) = Host::new() else { return };
    host.configure("standaloneEnabled=false server.1=127.0.0.1:2888:3888");
    let output = host.run(&format!(
        "mkdir -m 700 data; echo 1 > data/myid
         {AS_SERVICE_USER} ./oxkeeper doctor zoo.cfg || [ $? = 1 ]"
    ));
    assert!(output.contains("dir-owner") && !output.contains("myid-missing"), "{output}");
}

#[test]
fn the_doctor_does_not_call_files_damaged_that_it_may_not_read() {
    let Some(host) = Host::new() else { return };
    host.configure("");
    let _server = start_and_write(&host, "", "/a");
    let output = host.run(&format!("{AS_SERVICE_USER} ./oxkeeper doctor zoo.cfg || [ $? = 1 ]"));
    assert!(
        output.contains("may not read the files") && !output.contains("log-damaged"),
        "{output}"
    );
}
