//! What `doctor` finds from a workstation, with the default whitelist of four-letter words.

use testkit::poll::eventually;

use super::site::Site;

#[test]
fn an_administrator_gets_the_checks_of_all_members_and_others_are_told_what_is_skipped() {
    let tls = "--tls-dir certs/client";
    let Some(mut site) = Site::start("oxkeeper.tls.dir=certs/@", tls) else { return };
    site.run("ox role grant app --path /app --permissions cdrw; ox access enable --yes");
    let report = site.run("ox doctor --seconds 60");
    assert!(report.contains("root-open") && report.contains("Not checked: the files"), "{report}");
    for absent in ["mntr", "Not checked: the settings", "clients-plain", "quorum-plain"] {
        assert!(!report.contains(absent), "{report}");
    }
    let skipped = ["Not checked: whether / is open", "Not checked: the settings of zk1:2181"];
    site.shows(&format!("./oxkeeper doctor --servers zk1:2181 {tls} --seconds 60"), &skipped);

    let own = site.run("ip netns exec zk1 ./oxkeeper doctor zoo1.cfg --seconds 60 || [ $? = 1 ]");
    assert!(own.contains("Looked at") && !own.contains("mntr"), "{own}");

    let elsewhere = "OXKEEPER_SERVERS=other OXKEEPER_AUTH=digest:a:b on 1 doctor zoo1.cfg || true";
    site.shows(elsewhere, &["OXKEEPER_AUTH is not sent"]);
    let tunnel = elsewhere.replace("OXKEEPER_SERVERS=other", "OXKEEPER_ADMIN=localhost:18080");
    site.shows(&tunnel, &["OXKEEPER_AUTH is not sent"]);

    site.run("printf '\\nforceSync=no\\nenforceQuota=true\\n' >> zoo3.cfg");
    site.servers[2].stop();
    site.servers[2] = site.launch(3);
    site.wait_until_all_serve();
    let findings = ["unsafe-setting  server 3", "false on server 1, server 2; true on server 3"];
    let report = site.try_run("ox doctor --seconds 60").unwrap_err();
    assert!(findings.iter().all(|finding| report.contains(finding)), "{report}");
    let files = "./oxkeeper doctor zoo1.cfg zoo2.cfg zoo3.cfg --only settings-differ";
    assert!(site.try_run(files).unwrap_err().contains("true on zoo3.cfg"));
}

#[test]
fn a_second_address_is_no_second_server_but_a_copied_id_is() {
    let Some(mut site) = Site::start("4lw.commands.whitelist=*", "") else { return };
    site.run("ip route add 10.0.0.0/24 dev lan; ip -n zk2 address add 10.0.0.22/24 dev eth0");
    site.run("ox member transfer-leader 2");
    site.wait_until_all_serve();
    let doctor = |servers: &str| format!("./oxkeeper doctor {servers} --seconds 60");
    site.shows(&doctor("10.0.0.22,zk1,zk2,zk3"), &["zk2:2181 (also at 10.0.0.22:2181)", "Healthy"]);

    site.servers[2].stop();
    site.run("echo 1 > data3/myid; printf '\\nquorumListenOnAllIPs=true\\n' >> zoo3.cfg");
    site.servers[2] = site.launch(3);
    eventually(|| site.try_run(&doctor("zk1,zk2,zk3")).is_err_and(|it| it.contains("myid-twice")));
}
