//! Hosts `zk1`, `zk2`, ... on a network of their own, installed as the usual guides do it.
//!
//! Each has its own network, mount, UTS and PID namespaces, with private `/opt`, `/tmp`, `/var/lib`
//! and `/etc/hosts`. Its processes end with it.

use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use serde_json::Value;
use testkit::poll;

use crate::common::namespaces::Namespaces;

pub const HOME: &str = "/opt/zookeeper";
pub const SERVER_LINES: &str =
    "server.1=zk1:2888:3888\nserver.2=zk2:2888:3888\nserver.3=zk3:2888:3888";
/// Checks that can fire merely because the machine is busy with other tests.
pub const MACHINE_CHECKS: [&str; 5] =
    ["disk-slow", "disk-full", "fsync-slow", "memory-low", "swap"];

/// Arguments: the checkout, the program, the host's number. The stand-in for `sudo` does nothing,
/// because commands that use it are run as root.
const SETUP: &str = r#"
    ip link set lo up; echo "zk$3" > /proc/sys/kernel/hostname
    cd "$1"
    mount -t tmpfs -o mode=755 none /opt
    mkdir -p /opt/zookeeper/{lib,logs,data} /opt/host
    cp -r bin conf /opt/zookeeper; chown -R nobody /opt/zookeeper
    touch /opt/zookeeper/lib/oxkeeper; mount --bind "$2" /opt/zookeeper/lib/oxkeeper
    cd /opt/host
    { echo 127.0.0.1 localhost; for n in 1 2 3 4; do echo "10.31.0.$n zk$n"; done; } > hosts
    printf '%s: files\n' passwd group hosts > nsswitch.conf
    printf '#!/bin/sh\nexec "$@"\n' > sudo; chmod 755 sudo
    mount --bind hosts /etc/hosts; mount --bind nsswitch.conf /etc/nsswitch.conf
    mount -t tmpfs none /tmp; mount -t tmpfs -o mode=755 none /var/lib
    echo ready; exec cat
"#;

pub struct Host {
    pub id: usize,
    namespaces: Namespaces,
}

/// What a script has printed.
#[derive(Debug)]
pub struct Run {
    pub stdout: String,
    pub stderr: String,
    pub is_ok: bool,
}

/// Installed hosts with the guide's configuration and their own `myid`; `None` without root.
pub fn cluster<const N: usize>() -> Option<[Host; N]> {
    let hosts: Vec<Host> = (1..=N).map(Host::new).collect::<Option<_>>()?;
    hosts[0].root("ip link add eth0 type bridge");
    for host in &hosts[1..] {
        // The process ids are those of this test's namespace.
        let (id, pid) = (host.id, host.namespaces.pid());
        let link = format!(
            "ip link add to{id} type veth peer name eth0 netns {pid} && \
             ip link set to{id} master eth0 up"
        );
        let first = hosts[0].namespaces.pid().to_string();
        let status = Command::new("nsenter").args(["-t", &first, "-n", "sh", "-c", &link]).status();
        assert!(status.unwrap().success());
    }
    for host in &hosts {
        let id = host.id;
        host.root(&format!("ip addr add 10.31.0.{id}/24 dev eth0; ip link set eth0 up"));
        host.user(&format!(
            "cd {HOME}; echo {id} > data/myid; cp conf/zoo_sample.cfg conf/zoo.cfg; \
             echo '{SERVER_LINES}' >> conf/zoo.cfg"
        ));
        host.set_data_dir(&format!("{HOME}/data"));
    }
    hosts.try_into().ok()
}

impl Host {
    fn new(id: usize) -> Option<Self> {
        let checkout = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
        let namespaces = Namespaces::create(
            Command::new("unshare")
                .args(["--net", "--mount", "--uts", "--pid", "--fork", "--mount-proc"])
                .args(["--kill-child", "bash", "-ec", SETUP, "-", checkout])
                .args([testkit::program!(), &id.to_string()]),
        )?;
        Some(Host { id, namespaces })
    }

    /// Runs a bash script in `/tmp`.
    pub fn run_as(&self, user: &str, script: &str) -> Run {
        let pid = self.namespaces.pid();
        let output = Command::new("nsenter")
            .args(["-t", &pid.to_string(), "--net", "--mount", "--uts"])
            .arg(format!("--pid=/proc/{pid}/ns/pid_for_children"))
            .args(["setpriv", "--reuid", user, "--regid", "65534", "--clear-groups"])
            .args(["bash", "-ec", &format!("cd /tmp; {script}")])
            .env_clear()
            .env("PATH", format!("{HOME}/bin:/opt/host:/usr/sbin:/usr/bin:/sbin:/bin"))
            .envs([("ZOOKEEPER_HOME", HOME), ("USER", user), ("HOME", "/tmp")])
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Run {
            stdout: text(&output.stdout),
            stderr: text(&output.stderr),
            is_ok: output.status.success(),
        }
    }

    pub fn run(&self, script: &str) -> Run {
        self.run_as("nobody", script)
    }

    /// The output of a script that has to succeed.
    #[track_caller]
    pub fn user(&self, script: &str) -> String {
        self.run(script).succeeded(script)
    }

    #[track_caller]
    pub fn root(&self, script: &str) -> String {
        self.run_as("root", script).succeeded(script)
    }

    pub fn set_data_dir(&self, value: &str) {
        self.user(&format!("sed -i 's|^dataDir=.*|dataDir={value}|' {HOME}/conf/zoo.cfg"));
    }

    /// Makes it a standalone server.
    pub fn remove_server_lines(&self) {
        self.user(&format!("sed -i '/^server/d' {HOME}/conf/zoo.cfg"));
    }

    /// What `start` has added on standard error.
    #[track_caller]
    pub fn start(&self) -> String {
        let run = self.run("zkServer.sh start");
        assert!(run.is_ok && run.stdout == "Starting zookeeper ... STARTED\n", "{run:?}");
        run.notes()
    }

    pub fn status(&self) -> Run {
        self.run("zkServer.sh status")
    }

    pub fn out_file(&self) -> String {
        self.run(&format!("cat {HOME}/logs/*.out")).stdout
    }

    #[track_caller]
    pub fn wait_until_serving(&self) {
        self.eventually(&["Mode: "], || self.run("oxkeeper 4lw localhost 2181 srvr").stdout);
    }

    /// Waits until one line of a text has all these parts.
    #[track_caller]
    pub fn eventually(&self, parts: &[&str], text: impl Fn() -> String) {
        let mut last = String::new();
        let is_found = poll::holds_within(poll::TIMEOUT, || {
            last = text();
            has_line(&last, parts)
        });
        assert!(is_found, "zk{}: no line with {parts:?} in\n{last}\n{}", self.id, self.out_file());
    }

    /// The doctor's findings, as this user gets them without any argument.
    pub fn findings_as(&self, user: &str) -> Vec<Value> {
        let run = self.run_as(user, "oxkeeper doctor --json --seconds 15");
        let report: Value = serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{run:?}"));
        let mut findings = report["findings"].as_array().unwrap().clone();
        findings.retain(|finding| !MACHINE_CHECKS.iter().any(|name| finding["check"] == *name));
        findings
    }

    /// The findings of one check, one a line.
    pub fn doctor(&self, check: &str) -> String {
        let findings = self.findings_as("nobody").into_iter();
        findings.filter(|it| it["check"] == check).map(|it| format!("{it}\n")).collect()
    }

    #[track_caller]
    pub fn wait_until_healthy(&self) {
        self.eventually(&["faults: []"], || {
            let mut faults = self.findings_as("nobody");
            faults.retain(|finding| finding["weight"] != "hint");
            format!("faults: {}", Value::from(faults))
        });
    }

    /// Runs the doctor's command for a check. With `cures`, the finding must be gone afterwards.
    #[track_caller]
    pub fn follow_advice(&self, user: &str, check: &str, cures: bool) {
        let findings = self.findings_as(user);
        let finding = findings.iter().find(|finding| finding["check"] == check);
        let finding = finding.unwrap_or_else(|| panic!("no {check} in {findings:#?}"));
        assert_eq!(finding["cures"], cures, "{finding}");
        let command = finding["next"].as_str().unwrap();
        let runner = if command.contains("sudo ") { "root" } else { user };
        self.run_as(runner, &format!("cd /; {command}")).succeeded(command);
        let is_left = || self.findings_as(user).iter().any(|other| other["check"] == check);
        assert!(!cures || !is_left(), "{command} did not cure {check}");
    }
}

impl Run {
    #[track_caller]
    fn succeeded(self, script: &str) -> String {
        assert!(self.is_ok, "{script}: {self:?}");
        self.stdout
    }

    /// Standard error without the two lines that Apache's script prints too.
    pub fn notes(&self) -> String {
        self.stderr.lines().skip(2).map(|line| format!("{line}\n")).collect()
    }
}

fn has_line(text: &str, parts: &[&str]) -> bool {
    text.lines().any(|line| parts.iter().all(|part| line.contains(part)))
}

#[track_caller]
pub fn assert_line(text: &str, parts: &[&str]) {
    assert!(has_line(text, parts), "no line with {parts:?} in\n{text}");
}

/// Runs a few cases at a time; they mostly wait.
pub fn in_parallel(cases: &[fn()]) {
    let next = AtomicUsize::new(0);
    thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(|| {
                while let Some(case) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
                    case();
                }
            });
        }
    });
}
