//! The commands from a workstation that can reach one client port of three hosts.

use testkit::poll::eventually;

use super::host::Host;
use super::site::{NETWORK, Site};
use super::target::COMMANDS;

impl Site {
    fn check_every_command(&self) {
        self.run(&format!("ROUND=r\n{}", COMMANDS.replace("[34]181", "2181")));
        self.shows("ox doctor --seconds 60", &["server 2 (", "server 3 (", "Healthy"]);
        self.shows("ox status", &["3 of 3 voters"]);
        self.shows("ox events --type start", &["server 1 ", "server 2 ", "server 3 "]);
        let slow = self.run("ox top --slow --once --threshold 7ms");
        assert_eq!(slow.matches("keeps requests from 7 ms").count(), 3, "{slow}");
        self.run("ox access enable --dry-run; ox access status");

        let watch = format!("exec ip netns exec zk3 ./oxkeeper {} watch /r", self.tls);
        let _client = self.host.spawn(&watch);
        eventually(|| self.run("ox session list").contains("server=3 address="));
        self.run("ox session close $(ox session list | grep server=3 | cut -d' ' -f1)");
        self.run("ox member transfer-leader");
    }
}

#[test]
fn one_address_and_one_login_show_all_three_servers() {
    let Some(site) = Site::start("", "") else { return };
    site.check_every_command();
    // On a server's own machine no login is needed, and a script passes the token.
    let console = "ip netns exec zk1 curl -sf --noproxy '*' -H @data1/version-2/oxkeeper.token localhost:8080/api/clients";
    for script in ["ox top --once --json", "on 1 top --once --json", console] {
        let output = site.run(script);
        assert_eq!(output.matches(r#""mode":"#).count(), 3, "{script}: {output}");
    }
    let top: serde_json::Value = serde_json::from_str(&site.run("ox top --once --json")).unwrap();
    for server in top["servers"].as_array().unwrap() {
        assert!(server["total"]["connections"].is_u64(), "{server}");
    }
    site.shows("./oxkeeper doctor zk1:2181 --seconds 60", &["whether the other members serve"]);
    let refused = site.try_run("./oxkeeper backup --servers zk1:2181 --to other").unwrap_err();
    assert!(refused.contains("access init") && refused.contains("serverAddress"), "{refused}");
    let refused = site.try_run("on 1 events --servers zk2:2181,zk3:2181").unwrap_err();
    assert_eq!(refused.matches("only an administrator").count(), 1, "{refused}");
}

#[test]
fn with_tls_and_without_an_admin_port() {
    let settings = "oxkeeper.tls.dir=certs/@ admin.enableServer=false";
    let Some(site) = Site::start(settings, "--tls-dir certs/client") else { return };
    site.check_every_command();
}

#[test]
fn a_plain_caller_is_told_that_its_login_needs_tls() {
    let settings = "oxkeeper.tls.dir=certs/zk1 oxkeeper.tls.mode=allow admin.forceHttps=true";
    let Some(host) = Host::new() else { return };
    host.run(NETWORK);
    host.run("./oxkeeper tls init --hosts zk1 certs");
    let config = format!("dataDir=data clientPort=2181 secureClientPort=2281 {settings}");
    host.write("zoo1.cfg", &config.replace(' ', "\n"));
    let site = Site { servers: Vec::new(), host, tls: "" };
    let _server = site.launch(1);
    eventually(|| site.try_run("on 1 ls /").is_ok());
    let refused = site.try_run("ox session list").unwrap_err();
    assert!(refused.contains("forceHttps") && refused.contains("port 2281"), "{refused}");
}

#[test]
fn a_missing_member_is_named_also_without_a_quorum() {
    let Some(mut site) = Site::start("", "") else { return };
    site.servers.pop();
    site.shows("ox events --until 2001-01-01T00:00:00Z", &["on 2 of 3 servers", "server 3 at zk3"]);
    eventually(|| site.try_run("ox session list").is_ok());
    site.shows("ox session list", &["server 3: its election port"]);
    site.servers.pop();
    eventually(|| site.try_run("ox status").is_err());
    site.shows("ox events", &["server 1 INFO", "server 2 at zk2", "server 3 at zk3"]);
}

#[test]
fn a_member_that_is_cut_off_asks_the_others_and_they_check_the_login() {
    let Some(site) = Site::start("", "") else { return };
    site.run("ox member transfer-leader 3");
    site.wait_until_all_serve();
    site.run("ip -n zk3 route add blackhole 10.0.0.1/32");
    eventually(|| site.try_run("on 1 4lw srvr | grep Mode").is_err());
    site.run("on 2 create /late");
    let _client = site.host.spawn("exec ip netns exec zk3 ./oxkeeper watch /late");
    eventually(|| site.run("on 3 session list").contains("server=3"));
    let session = site.run("on 3 session list 2> /dev/null | grep server=3 | cut -d' ' -f1");
    let session = session.trim();

    site.shows("ox top --once", &["follower", "it has no quorum", "zk3"]);
    // Server 2 tells server 1 whom it follows.
    site.shows("ox status", &["Leader: server 3. 2 of 3", "1   looking"]);
    site.shows(
        "on 2 status --servers zk1:2181 --auth digest:boss:pw",
        &["Leader: server 3. 2 of 3"],
    );
    site.shows("ox changes /late", &["create /late", "zk1:2181 has no quorum"]);
    site.shows("ox session list", &[session, "server 1: this server has no leader", "server 3:"]);
    site.shows(&format!("ox session close {session}"), &["Closed"]);

    site.run("printf new | on 2 user password boss --password-stdin");
    for command in ["top --once", "changes /late", "session list"] {
        let refused = site.try_run(&format!("ox {command}")).unwrap_err();
        assert!(refused.contains("Not authorized"), "{command}: {refused}");
    }
}

#[test]
fn only_the_token_of_a_host_reaches_a_member_with_its_admin_port_on_loopback() {
    let Some(site) = Site::start("admin.serverAddress=127.0.0.1", "") else { return };
    let status = |options, route| {
        site.run(&format!(
            "ip netns exec zk1 curl -qso /dev/null -w '%{{http_code}}' {options} \
             127.0.0.1:8080/servers/2/{route}"
        ))
    };
    assert_eq!(status("-H @data1/version-2/oxkeeper.token", "backup/snapshot"), "200");
    assert_eq!(status("", "load"), "401");
    assert_eq!(status("", "backup/snapshot"), "401");
}

#[test]
fn a_member_that_hangs_is_named() {
    let Some(site) = Site::start("oxkeeper.tls.dir=certs/@", "--tls-dir certs/client") else {
        return;
    };
    site.run("ox member transfer-leader 3");
    site.wait_until_all_serve();
    site.run(&format!("kill -STOP {}", site.servers[1].process.id()));
    site.shows("ox status", &["unreachable", "0 more may fail"]);
    site.shows("ox top --once", &["zk2:2181", "no answer in time"]);
    let report = site.try_run("ox doctor --seconds 60 --only server-down").unwrap_err();
    assert!(report.contains("does not answer the named server"), "{report}");
}

#[test]
fn a_member_with_a_new_disk_gives_the_history_of_the_others() {
    let Some(mut site) = Site::start("snapCount=100", "") else { return };
    site.run("ox create -p /app/key first; ox rm -r /app; ox create /busy");
    site.run("seq 700 | sed 's|^|set /busy |' | ox cli");
    site.servers[0].stop();
    site.run("rm -r data1/version-2");
    site.servers[0] = site.launch(1);
    site.wait_until_all_serve();
    assert!(site.try_run("ox history /app/key --from data1").is_err());
    site.shows("ox history /app/key", &["+first"]);
    site.shows("ox changes /app --since 1h", &["delete /app/key"]);
    site.shows("ox undelete --yes /app; ox get /app/key", &["first"]);
}

#[test]
fn a_member_that_lags_does_not_answer_for_a_history() {
    let settings = "snapCount=100 oxkeeper.heartbeatTimeoutMs=8000";
    let Some(mut site) = Site::start(settings, "") else { return };
    site.run("ox member transfer-leader 3; ox create -p /app/key first; ox create /busy");
    site.run("seq 700 | sed 's|^|set /busy |' | ox cli");
    site.servers[0].stop();
    site.run("rm -r data1/version-2");
    site.servers[0] = site.launch(1);
    site.wait_until_all_serve();
    site.run("ip -n zk3 route add blackhole 10.0.0.2/32; ox set /app/key second");
    site.shows("ox history /app/key", &["+first", "+second"]);
}

#[test]
fn two_addresses_must_be_of_one_ensemble() {
    let Some(site) = Site::start("admin.serverAddress=0.0.0.0", "") else { return };
    site.run("OXKEEPER_SERVERS=zk2:2181 on 1 create /a --admin zk3:8080");
    site.run("on 1 status --servers zk1,zk2,zk3; on 1 top --once --servers zk1,zk2,zk3");
    site.host.configure("");
    let mut other = site.host.start("", "");
    other.wait_until(|_| site.host.serves("127.0.0.1"));
    for command in ["backup --to backup", "undelete --yes /a", "session list", "history /a"] {
        for script in [
            format!("ox {command} --admin localhost:8080"),
            format!("OXKEEPER_SERVERS=localhost OXKEEPER_ADMIN=zk1 ./oxkeeper {command}"),
            format!("./oxkeeper {command} --servers localhost,zk1"),
        ] {
            let refused = site.try_run(&script).unwrap_err();
            assert!(refused.contains("different ensembles"), "{script}: {refused}");
        }
    }
    // Without a login, the workstation reaches one member of three, but the list is not refused.
    let report = site.run("./oxkeeper status --servers localhost,zk1");
    assert!(report.contains("of 3 voters are serving") && report.contains("zk3"), "{report}");

    other.stop();
    site.host.write("other/myid", "2");
    let config = "tickTime=2000 initLimit=10 syncLimit=5 dataDir=other clientPort=2181 \
                  standaloneEnabled=false server.2=localhost:2888:3888";
    site.host.write("other.cfg", &config.replace(' ', "\n"));
    let _other = site.host.spawn("exec ./oxkeeper server other.cfg");
    for command in ["status", "top --once", "events", "role list", "limit list"] {
        let script = format!("./oxkeeper {command} --servers localhost,zk1");
        // The comparison waits only briefly for each server.
        eventually(|| site.try_run(&script).is_err_and(|why| why.contains("different ensembles")));
    }
    site.run("ox member transfer-leader 3");
    site.wait_until_all_serve();
    let check = "two-ensembles";
    site.run(&format!("on 1 doctor zk1:2181,zk2:2181,zk3:2181 --seconds 60 --only {check}"));
    for list in ["localhost:2181,zk1:2181", "--servers localhost,zk1"] {
        let report = site.try_run(&format!("./oxkeeper doctor {list} --seconds 60")).unwrap_err();
        assert!(report.contains(check), "{report}");
    }
}
