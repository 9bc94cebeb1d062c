//! The maintainer scripts under dpkg, in a root directory of their own.

use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use super::*;
use crate::dist::layout::{CONF, SAMPLES, SETUP};

/// What Debian's zookeeper package does to the files that matter here.
const DEBIAN: [(&str, &str); 7] = [
    (
        "DEBIAN/control",
        "Package: zookeeper\nVersion: 3\nArchitecture: all\nMaintainer: x\nDescription: x\n",
    ),
    ("DEBIAN/conffiles", "/etc/zookeeper/conf_example/zoo.cfg\n/etc/zookeeper/conf_example/myid\n"),
    ("DEBIAN/postinst", "#!/bin/sh\nln -s conf_example \"${DPKG_ROOT:?}/etc/zookeeper/conf\"\n"),
    ("DEBIAN/prerm", "#!/bin/sh\nrm -f \"${DPKG_ROOT:?}/etc/zookeeper/conf\" || true\n"),
    (
        "DEBIAN/postrm",
        "#!/bin/sh\n[ $1 != purge ] || rm -rf \"${DPKG_ROOT:?}/var/lib/zookeeper\"\n",
    ),
    ("etc/zookeeper/conf_example/zoo.cfg", "dataDir=/tmp/zookeeper\n"),
    ("etc/zookeeper/conf_example/myid", "replace this text with the id\n"),
];
const MEMBER: &str = "dataDir=/var/lib/zookeeper\nserver.2=zk2:2888:3888\n";

struct Machine(TempDir);

impl Machine {
    /// With both packages at hand, and Debian's installed.
    fn new() -> Self {
        let machine = Machine(TempDir::new().unwrap());
        for (name, text) in DEBIAN {
            machine.write(&format!("debian/{name}"), text);
        }
        let sources = Path::new(env!("CARGO_MANIFEST_DIR")).join("../packaging");
        describe(&machine.path("ours/DEBIAN"), "all").unwrap();
        let source = |name: &str| fs::read_to_string(sources.join(name)).unwrap();
        for script in MAINTAINER_SCRIPTS {
            machine.write(&format!("ours/DEBIAN/{script}"), &source(&format!("deb/{script}")));
        }
        machine
            .write(&format!("ours/{SAMPLES}/zookeeper-env.sh"), &source("common/zookeeper-env.sh"));
        machine.write(&format!("ours/{SETUP}"), &source("common/package-setup.sh"));
        machine.write(&format!("ours/{SAMPLES}/zoo.cfg"), "dataDir=/var/lib/zookeeper\n");
        machine.build("debian");
        machine.build("ours");
        // Users are not part of this test.
        machine.write("tools/getent", "#!/bin/sh\n");
        machine.write("tools/install", "#!/bin/sh\n[ $1 = -d ] || exec /usr/bin/install \"$@\"\n");
        machine.write("root/var/lib/dpkg/status", "");
        machine.write("root/var/lib/zookeeper/version-2/snapshot.1", "data");
        machine.dpkg(&["-i", "debian.deb"]);
        machine
    }

    fn build(&self, package: &str) {
        let mut build = Command::new("dpkg-deb");
        build.args(["--nocheck", "-Znone", "-b", package]).current_dir(self.0.path());
        assert!(build.output().unwrap().status.success());
    }

    fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    fn write(&self, name: &str, text: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path("root").join(name)).unwrap()
    }

    fn dpkg(&self, words: &[&str]) {
        let output = Command::new("dpkg")
            .arg(format!("--root={}", self.path("root").display()))
            .args(["--log=dpkg.log", "--force-script-chrootless,not-root,depends,bad-path"])
            .args(words)
            .env("PATH", format!("{}:/usr/bin:/bin", self.path("tools").display()))
            .current_dir(self.0.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{words:?}: {output:?}");
    }
}

#[test]
fn configuration_flags_and_data_outlive_debians_package() {
    // apt removes the old package first; dpkg alone does both in one step.
    for removes_first in [true, false] {
        let machine = Machine::new();
        machine.write("root/etc/zookeeper/conf/zoo.cfg", MEMBER);
        machine.write("root/etc/zookeeper/conf/myid", "2\n");
        machine.write("root/etc/zookeeper/conf/environment", "ZOOCFG=/x\nJAVA_OPTS=-Da=1\n");
        machine.write("root/etc/default/zookeeper", "JAVA_OPTS=\"$JAVA_OPTS -Db=2\"\n");
        if removes_first {
            machine.dpkg(&["-r", "zookeeper"]);
        }
        machine.dpkg(&["-i", "ours.deb"]);
        machine.dpkg(&["-P", "zookeeper"]);
        assert_eq!(machine.read("var/lib/zookeeper/version-2/snapshot.1"), "data");
        assert_eq!(machine.read("etc/zookeeper/conf/zoo.cfg"), MEMBER);
        let myid = fs::read_link(machine.path("root/var/lib/zookeeper/myid")).unwrap();
        assert_eq!(machine.read(&myid.to_str().unwrap()[1..]), "2\n");
        let flags = Command::new("bash")
            .args(["-c", ". \"$0\"; echo $SERVER_JVMFLAGS ${ZOOCFG##*/}"])
            .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("../bin/zkEnv.sh"))
            .env("OXKEEPER_BIN", "/bin/sh")
            .env("ZOOCFGDIR", machine.path("root").join(CONF))
            .output()
            .unwrap();
        assert_eq!(String::from_utf8_lossy(&flags.stdout), "-Da=1 -Db=2 zoo.cfg\n", "{flags:?}");
    }
}

#[test]
fn a_directory_of_the_sites_own_is_found() {
    for directory in ["conf", "conf.prod"] {
        let machine = Machine::new();
        machine.dpkg(&["-r", "zookeeper"]);
        machine.write(&format!("root/etc/zookeeper/{directory}/zoo.cfg"), MEMBER);
        machine.write("root/etc/zookeeper/conf.backup/zoo.cfg", "dataDir=/old\n");
        let logged = "link group zookeeper-conf updated to point to /etc/zookeeper/conf.prod\n";
        machine.write("root/var/log/alternatives.log", logged);
        machine.dpkg(&["-i", "ours.deb"]);
        assert_eq!(machine.read("etc/zookeeper/conf/zoo.cfg"), MEMBER, "{directory}");
    }
}

#[test]
fn the_service_sees_the_data_of_debians_sample_configuration() {
    let machine = Machine::new();
    machine.dpkg(&["-i", "ours.deb"]);
    assert_eq!(
        machine.read("etc/systemd/system/zookeeper.service.d/data-directories.conf"),
        "[Service]\nPrivateTmp=no\nReadWritePaths=\"-/tmp/zookeeper\"\n"
    );
    assert!(!machine.path("root/var/lib/zookeeper/myid").is_symlink());
}

#[test]
fn the_drop_in_of_an_earlier_installation_gains_the_new_data_directory() {
    let machine = Machine::new();
    let drop_in = "etc/systemd/system/zookeeper.service.d/data-directories.conf";
    let earlier = "[Service]\nPrivateTmp=no\nReadWritePaths=/srv/old";
    machine.write(&format!("root/{drop_in}"), earlier);
    machine.dpkg(&["-i", "ours.deb"]);
    let added = "\n[Service]\nReadWritePaths=\"-/tmp/zookeeper\"\n";
    assert_eq!(machine.read(drop_in), format!("{earlier}{added}"));
}

#[test]
fn no_answer_to_dpkg_replaces_the_configuration() {
    let machine = Machine::new();
    machine.dpkg(&["-r", "zookeeper"]);
    // Up to 0.3.0, dpkg managed the file.
    describe(&machine.path("old/DEBIAN"), "all").unwrap();
    machine.write("old/DEBIAN/conffiles", &format!("/{CONF}/zoo.cfg\n"));
    machine.write(&format!("old/{CONF}/zoo.cfg"), "# An older sample.\n");
    machine.build("old");
    machine.dpkg(&["-i", "old.deb"]);
    machine.write("root/etc/zookeeper/conf/zoo.cfg", MEMBER);
    for package in ["ours.deb", "ours.deb", "old.deb", "ours.deb"] {
        machine.dpkg(&["-i", "--force-confnew", package]);
        assert_eq!(machine.read("etc/zookeeper/conf/zoo.cfg"), MEMBER, "{package}");
    }
}

#[test]
fn the_sample_is_for_a_host_without_the_data_of_a_member() {
    for is_member in [false, true] {
        let machine = Machine::new();
        machine.dpkg(&["-r", "zookeeper"]);
        fs::remove_dir_all(machine.path("root/etc/zookeeper")).unwrap();
        if is_member {
            machine.write("root/var/lib/zookeeper/version-2/currentEpoch", "3");
        }
        machine.dpkg(&["-i", "ours.deb"]);
        assert_eq!(machine.path("root/etc/zookeeper/conf/zoo.cfg").exists(), !is_member);
        assert!(machine.read("etc/zookeeper/conf/zookeeper-env.sh").contains("ZOO_LOG_DIR"));
    }
}

#[test]
fn a_purge_deletes_only_text_logs() {
    let machine = Machine::new();
    let text_logs = ["zookeeper.log", "zookeeper_audit.log.12", "zookeeper-zk-server-a b.out"];
    let others = [
        ("var/log/zookeeper/version-2/log.1", "ZKLG\0\0\0\x02"),
        ("var/log/zookeeper/version-2/currentEpoch", "3"),
        ("var/log/zookeeper/zookeeper-txn.log/version-2/log.1", "ZKLG\0\0\0\x02"),
        ("var/log/zookeeper/zookeeper.log.1", "ZKLG\0\0\0\x02"),
        ("var/log/zookeeper/myid", "2\n"),
        ("etc/zookeeper/conf/zoo.cfg.site", MEMBER),
    ];
    machine.dpkg(&["-r", "zookeeper"]);
    for name in text_logs {
        machine.write(&format!("root/var/log/zookeeper/{name}"), "INFO Started\n");
    }
    for (name, content) in others {
        machine.write(&format!("root/{name}"), content);
    }
    machine.dpkg(&["-i", "ours.deb"]);
    machine.dpkg(&["-P", "oxkeeper"]);
    for name in text_logs {
        assert!(!machine.path("root/var/log/zookeeper").join(name).exists(), "{name}");
    }
    for (name, content) in others {
        assert_eq!(machine.read(name), content, "{name}");
    }
}

#[test]
fn an_upgrade_and_a_removal_obey_the_sites_restart_policy() {
    for (policy, expected) in [
        (0, "daemon-reload daemon-reload try-restart disable stop daemon-reload "),
        (101, "daemon-reload daemon-reload disable daemon-reload "),
    ] {
        let machine = Machine::new();
        machine.dpkg(&["-i", "ours.deb"]);
        fs::create_dir_all(machine.path("root/run/systemd/system")).unwrap();
        machine.write("root/usr/sbin/policy-rc.d", &format!("#!/bin/sh\nexit {policy}\n"));
        // The server fails to start, which must not fail the upgrade.
        let systemctl = "printf '%s ' $1 >> \"$DPKG_ROOT/calls\"; [ $1 != try-restart ]";
        machine.write("tools/systemctl", &format!("#!/bin/sh\n{systemctl}\n"));
        machine.dpkg(&["-i", "ours.deb"]);
        machine.dpkg(&["-r", "oxkeeper"]);
        assert_eq!(machine.read("calls"), expected);
    }
}
