//! Configurations.

use std::fs;

use diagnosis::Target;
use diagnosis::evidence::{Evidence, ServerProcess};

use crate::fake_server::FakeServer;
use crate::history::{Files, TIME_MS};
use crate::site::{Fault, Site, must_name};

const THREE: &str = "initLimit=10\nsyncLimit=5\nserver.1=127.0.0.1:1:2;3\nserver.2=127.0.0.1:4:5;6\n\
     server.3=127.0.0.1:7:8;9\n";

fn with_id(site: &Site, id: &str, lines: &str) -> Evidence {
    site.write("data/myid", id);
    site.config(lines)
}

/// A configuration with these lines only.
fn alone(site: &Site, lines: &str) -> Evidence {
    site.diagnose(&[Target::Config(site.write("zoo.cfg", lines))])
}

/// Two configurations side by side, each with its own data.
fn pair(site: &Site, ids: [&str; 2], lists: [&str; 2]) -> Evidence {
    let targets = [0, 1].map(|at| {
        site.write(&format!("data{at}/myid"), ids[at]);
        let text = format!("dataDir=%/data{at}\nadmin.enableServer=false\n{}", lists[at]);
        Target::Config(site.write(&format!("zoo{at}.cfg"), &text))
    });
    site.diagnose(&targets)
}

#[test]
fn what_a_server_refuses() {
    const FAULTS: &[Fault] = &[
        ("config-refused", "sed -n 5p", |site| site.config("tickTime=fast\n")),
        ("config-refused", "cat -n", |site| site.config("")),
        ("config-refused", "ls -l", |site| site.config("dynamicConfigFile=%/none\n")),
        ("port-shared", "zoo.cfg", |site| site.config("clientPort=7\nsecureClientPort=7\n")),
        ("port-taken", "ss -ltnp", |site| {
            let port = FakeServer::start(&[("srvr", "HTTP/1.1 400\n".to_owned())]).port;
            site.config(&format!("clientPort={port}\nclientPortAddress=127.0.0.1\n"))
        }),
        ("myid-missing", "echo 2 >", |site| site.config(&format!("clientPort=6\n{THREE}"))),
        ("myid-missing", "uname -n", |site| site.config(THREE)),
        ("myid-wrong", "uname -n", |site| with_id(site, "9\n", THREE)),
        ("myid-wrong", "uname -n", |site| with_id(site, "one\n", THREE)),
        ("myid-twice", "myid", |site| pair(site, ["1", "1"], [THREE, THREE])),
        ("config-refused", "--set initLimit=10", |site| {
            with_id(site, "1", &THREE.replace("initLimit=10\n", ""))
        }),
        ("not-writable", "chmod", |site| {
            use std::os::unix::fs::PermissionsExt;
            fs::create_dir(site.path("data")).expect("a folder");
            fs::set_permissions(site.path("data"), fs::Permissions::from_mode(0o555))
                .expect("chmod");
            site.config("")
        }),
        // dataLogDir was added to a server with several logs.
        ("dirs-mixed-up", "mv", |site| {
            Files::healthy(site, "data").log(&[7, 8], |_| TIME_MS);
            site.config("dataLogDir=%/logs\n")
        }),
        ("dirs-mixed-up", "mv", |site| {
            Files::healthy(site, "logs");
            site.config("dataLogDir=%/logs\n")
        }),
    ];
    must_name(FAULTS);
}

#[test]
fn lists_of_servers() {
    const FAULTS: &[Fault] = &[
        ("lists-differ", "cat -n", |site| {
            pair(site, ["1", "2"], [THREE, &THREE.replace("server.3", "server.4")])
        }),
        ("list-address-twice", "cat -n", |site| {
            with_id(site, "1", &THREE.replace("127.0.0.1:4:5", "127.0.0.1:1:5"))
        }),
        ("standalone", "cat -n", |site| site.config("server.1=127.0.0.1:1:2\n")),
        ("standalone", "cat -n", |site| with_id(site, "2", "")),
        ("name-unknown", "getent hosts -- no-such-host.invalid", |site| {
            with_id(site, "1", &THREE.replace("2=127.0.0.1", "2=no-such-host.invalid"))
        }),
        ("voters-even", "cat -n", |site| {
            with_id(site, "1", &format!("{THREE}server.4=127.0.0.4:1:2\n"))
        }),
        ("one-host", "cat -n", |site| with_id(site, "1", THREE)),
    ];
    must_name(FAULTS);
}

#[test]
fn traps() {
    const FAULTS: &[Fault] = &[
        ("path-relative", "--set", |site| {
            Files::healthy(site, "kept");
            alone(site, "dataDir=kept")
        }),
        ("path-relative", "--set", |site| {
            site.write("list", "server.1=127.0.0.1:1:2;3");
            let mut evidence = site.config("dynamicConfigFile=list");
            evidence.configs[0].process = Some(ServerProcess { pid: 1, cwd: Some(site.path("")) });
            evidence
        }),
        // Started in two directories.
        ("path-relative", "ls -l", |site| {
            Files::healthy(site, "kept");
            Files::healthy(site, "conf/kept");
            site.diagnose(&[Target::Config(site.write("conf/zoo.cfg", "dataDir=kept"))])
        }),
        ("path-variable", "cat -n", |site| alone(site, "dataDir=%/$NO_SUCH_VARIABLE/data")),
        ("key-unknown", "--set maxClientCnxns=5", |site| site.config("maxClientCnxn=5\n")),
        // The right key would replace the value in force.
        ("key-unknown", "sed -n 5p", |site| site.config("datadir=/elsewhere\n")),
        ("key-mistyped", "--set clientPort=1", |site| {
            alone(site, "dataDir=%/data\ntickTime=fast\n\nclientport=1\n")
        }),
        ("value-odd", "--move", |site| {
            Files::healthy(site, "data # snapshots");
            alone(site, "dataDir=%/data # snapshots")
        }),
        ("value-odd", "--move", |site| {
            Files::healthy(site, "data # both");
            alone(site, "dataDir=%/data # both\ndataLogDir=%/data # both")
        }),
        ("value-odd", "--move", |site| {
            Files::empty(site, "data").snapshot(2, &[], None);
            Files::empty(site, "logs # big disk").log(&[3, 4], |_| TIME_MS);
            site.config("dataLogDir=%/logs # big disk\n")
        }),
        // Neither may be given up.
        ("value-odd", "ls -l", |site| {
            Files::healthy(site, "data # new");
            Files::healthy(site, "data");
            alone(site, "dataDir=%/data # new")
        }),
        ("value-odd", "--move", |site| site.config("dataLogDir=\"%/logs\"\n")),
        ("value-odd", "--move", |site| site.config("dataLogDir=%\\zk\\logs\n")),
        ("value-odd", "cat -n", |site| site.config("dataLogDir=C:\\zk\\logs\n")),
        ("value-odd", "--set snapCount=500", |site| site.config("snapCount=500 # few\n")),
        ("value-misread", "--set snapCount=500", |site| site.config("snapCount='500'\n")),
        ("keys-refused", "/no/such.pem", |site| {
            let netty = "org.apache.zookeeper.server.NettyServerCnxnFactory";
            site.config(&format!(
                "secureClientPort=1\nserverCnxnFactory={netty}\nssl.keyStore.location=/no/such.pem\n"
            ))
        }),
        ("key-twice", "--set tickTime=3000", |site| site.config("tickTime=3000\n")),
        ("value-misread", "sed -n 5p", |site| site.config("snapCount=many\n")),
        ("unsafe-setting", "forceSync=yes", |site| site.config("forceSync=no\n")),
        ("unsafe-setting", "skipACL=no", |site| site.config("skipACL=yes\n")),
        ("purge-off", "autopurge.purgeInterval=24", |site| {
            site.config("autopurge.purgeInterval=0\n")
        }),
        ("init-limit", "initLimit=10", |site| {
            with_id(site, "1", &THREE.replace("initLimit=10", "initLimit=1"))
        }),
        ("sync-limit", "syncLimit=", |site| {
            with_id(
                site,
                "1",
                &format!("{}tickTime=100\n", THREE.replace("syncLimit=5", "syncLimit=2")),
            )
        }),
        ("client-limit", "maxClientCnxns=60", |site| site.config("maxClientCnxns=3\n")),
        ("pid-file-left", "rm", |site| {
            // Larger than any process number.
            site.write("data/zookeeper_server.pid", "999999999");
            site.config("")
        }),
    ];
    must_name(FAULTS);
}

#[test]
fn the_value_of_an_abbreviated_password_key_is_not_in_a_command() {
    let site = Site::new();
    let report =
        diagnosis::Report::new(&site.config("clientPort=1\nssl.keystore.pw=hush\n")).to_json();
    assert!(report.contains("ssl.keystore.pw") && !report.contains("hush"), "{report}");
}
