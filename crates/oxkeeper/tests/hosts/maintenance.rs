//! Rolling restarts and changes of members, by the guide's loop and by printed plans, word for word.

use testkit::poll::eventually;

use super::site::Site;

const GUIDE: &str = include_str!("../../../../docs/guide/ensembles.md");

/// A route to all hosts, and a fifth host. `ssh` asks the test for a restart, and waits for it.
const TOOLS: &str = r#"ip route add 10.0.0.0/24 dev lan
    ip netns add zk5; ip link add to5 type veth peer name eth0 netns zk5
    ip link set to5 master lan up; ip -n zk5 address add 10.0.0.5/24 dev eth0
    ip -n zk5 link set eth0 up; ip -n zk5 link set lo up; echo 10.0.0.5 zk5 >> hosts
    mkdir bin; ln -s ../oxkeeper bin/oxkeeper
    printf '#!/bin/sh\necho ${1#zk} > next; mv next restart\nwhile [ -e restart ]; do sleep 0.1; done' > bin/ssh
    chmod +x bin/ssh"#;
const ENVIRONMENT: &str = "export PATH=$PWD/bin:$PATH OXKEEPER_AUTH=digest:boss:pw";
const ALL: &str = "--servers zk1:2181,zk2:2181,zk3:2181";

fn start(settings: &str) -> Option<Site> {
    let site = Site::start(settings, "")?;
    site.run(TOOLS);
    Some(site)
}

impl Site {
    fn restart(&mut self, id: u8) {
        let at = usize::from(id).min(4) - 1;
        self.servers[at].stop();
        self.servers[at] = self.launch(id);
    }

    /// Runs the guide's loop with these options for its commands. Returns the restarted servers.
    fn run_the_guides_loop(&mut self, options: &str) -> Vec<u8> {
        let text = GUIDE.split("```").find(|block| block.contains("ssh zk$id")).unwrap();
        let script = text.strip_prefix("sh").unwrap();
        let oxkeeper = format!("oxkeeper() {{ command oxkeeper \"$@\" {options}; }}");
        let mut running = self.host.spawn(&format!("{ENVIRONMENT}\n{oxkeeper}\n{script}"));
        let mut restarted = Vec::new();
        loop {
            let asked = || self.try_run("cat restart").ok();
            eventually(|| asked().is_some() || running.process.try_wait().unwrap().is_some());
            let Some(id) = asked() else { return restarted };
            restarted.push(id.trim().parse().unwrap());
            self.restart(*restarted.last().unwrap());
            self.run("rm restart");
        }
    }

    /// Does what the steps of a `member` command say.
    fn follow_plan(&mut self, command: &str) -> String {
        let plan = self.try_run(&format!("ox member {command}")).unwrap_err();
        assert!(plan.contains("reconfigEnabled is false"), "{plan}");
        let files = "zoo*.cfg";
        for sentence in plan.lines().flat_map(|line| line.split(". ")) {
            let after = |words: &str| sentence.split_once(words).map(|(_, rest)| rest);
            let word_after = |words: &str| after(words)?.split([' ', ',']).next();
            let id_after = |words: &str| word_after(words).map(|id| id.parse::<u8>().unwrap());
            if let Some(line) = word_after("Put the line ") {
                let key = line.split('=').next().unwrap();
                self.run(&format!("sed -i '/^{key}=/d' {files}; sed -i '$a{line}' {files}"));
            } else if let Some(id) = id_after("Keep only the server.N lines of ") {
                self.run(&format!("sed -i '/^server\\.[^{id}]/d' {files}"));
            } else if let Some(file) = word_after("Then delete ") {
                self.run(&format!("rm -f data*/{file}"));
            } else if let Some(key) = word_after("Remove the line ") {
                self.run(&format!("sed -i '/^{key}=/d' {files}"));
            } else if let Some(id) = id_after("Start server ") {
                self.run(&format!("mkdir data5; echo {id} > data5/myid"));
                self.run("sed s/=data1/=data5/ zoo1.cfg > zoo5.cfg");
                self.servers.push(self.launch(5));
            } else if let Some(id) = id_after("Restart server ") {
                self.restart(id);
            } else if let Some(id) = id_after("top server ") {
                let _ = self.servers[usize::from(id) - 1].process.kill();
            } else if let Some(command) = after("Wait until `") {
                let command = command.split('`').next().unwrap();
                eventually(|| self.try_run(&format!("./{command} | grep Mode")).is_ok());
            } else if let Some(command) = after("Run `") {
                let command = command.split('`').next().unwrap();
                let brief = if command.contains("wait-healthy") { "--for 1s" } else { "" };
                self.run(&format!("{ENVIRONMENT}; {command} {brief} --timeout 2m"));
            }
        }
        plan
    }
}

#[test]
fn the_guides_loop_loses_no_write_and_no_session() {
    let Some(mut site) = start("") else { return };
    site.run("ox create /written");
    let mut holder = site.host.spawn(&format!("exec ./oxkeeper lock {ALL} /lock -- sleep 3600"));
    let create = format!("./oxkeeper create {ALL} -s /written/n- >> acknowledged");
    let mut writer =
        site.host.spawn(&format!("until [ -e done ]; do {create} || true; sleep 0.1; done"));
    eventually(|| site.try_run("ox ls /lock | grep .").is_ok());
    let lock = site.run("ox ls /lock");

    assert_eq!(site.run_the_guides_loop(""), [1, 2, 3]);
    site.run("touch done");
    writer.process.wait().unwrap();
    let (acknowledged, present) = (site.run("cat acknowledged"), site.run("ox ls /written"));
    assert!(acknowledged.lines().count() > 10, "{acknowledged}");
    for path in acknowledged.lines() {
        assert!(present.contains(path.rsplit('/').next().unwrap()), "{path} is lost");
    }
    assert_eq!(site.run("ox ls /lock"), lock);
    holder.stop();
}

#[test]
fn the_guides_loop_restarts_nothing_beside_a_frozen_or_dead_member() {
    let Some(mut site) = start("") else { return };
    site.run("ox member transfer-leader 2");
    site.wait_until_all_serve();
    for signal in ["STOP", "KILL"] {
        site.run(&format!("kill -{signal} {}", site.servers[2].process.id()));
        assert!(site.run_the_guides_loop("--timeout 5s").is_empty(), "{signal}");
    }
    site.run("ox create /still-serving");
}

#[test]
fn the_plan_for_a_dead_server_works_word_for_word() {
    let Some(mut site) = start("") else { return };
    site.run("ox member transfer-leader 2; ox create /kept");
    site.servers[2].process.kill().unwrap();
    eventually(|| site.try_run("ox status | grep '2 of 3'").is_ok());
    let plan = site.follow_plan("replace 3 'server.5=zk5:2888:3888;2181'");
    assert!(plan.contains("old id 3") && !plan.contains("pause"), "{plan}");
    site.shows("ox status; on 5 ls /", &["3 of 3 voters", "zk5", "kept"]);
    site.shows(
        "ox member replace 3 'server.5=zk5:2888:3888;2181' || true",
        &["has that address already"],
    );
}

#[test]
fn the_plan_for_a_running_leader_works_word_for_word() {
    let Some(mut site) = start("") else { return };
    site.run("ox member transfer-leader 3; ox create /kept");
    site.run("ox member wait-healthy --for 1s");
    let plan = site.follow_plan("replace 3 'server.5=zk5:2888:3888;2181'");
    assert!(!plan.contains("pause"), "{plan}");
    site.shows("ox status; on 5 status", &["3 of 3 voters"]);
    assert!(!site.run("on 5 status").contains("zk3"));
}

#[test]
fn the_plan_that_leaves_two_voters_announces_its_pause_and_works() {
    let Some(mut site) = start("") else { return };
    site.run("ox member wait-healthy --for 1s");
    let plan = site.follow_plan("remove 3");
    assert!(plan.contains("can pause"), "{plan}");
    site.shows("ox status", &["2 of 2 voters"]);
    site.shows("ox member remove 2 || true", &["standaloneEnabled=false"]);
}

#[test]
fn the_plan_after_a_recovery_works_word_for_word() {
    let Some(mut site) = start("") else { return };
    site.run("ox create /kept; ox member wait-healthy --for 1s");
    site.servers.iter_mut().for_each(|server| server.stop());
    site.run("ip netns exec zk1 ./oxkeeper member recover zoo1.cfg --yes");
    site.servers[0] = site.launch(1);
    eventually(|| site.try_run("ox status | grep '1 of 1'").is_ok());
    let report =
        site.run("ip netns exec zk1 ./oxkeeper doctor zoo1.cfg --seconds 60 || [ $? = 1 ]");
    assert!(report.contains("Looked at") && !report.contains("BROKEN"), "{report}");
    site.follow_plan("add 'server.5=zk5:2888:3888;2181'");
    site.shows("ox status; on 5 ls /", &["2 of 2 voters", "kept"]);
}

#[test]
fn the_backup_of_the_main_file_has_its_permissions() {
    let Some(mut site) = start("") else { return };
    site.run("echo >> zoo1.cfg; echo reconfigEnabled=true >> zoo1.cfg; chmod 640 zoo1.cfg");
    site.restart(1);
    eventually(|| site.try_run("test -e zoo1.cfg.bak").is_ok());
    assert_eq!(site.run("stat -c %a zoo1.cfg zoo1.cfg.bak | uniq").trim(), "640");
}

#[test]
fn a_server_with_the_printed_file_has_the_settings_of_the_others() {
    let settings = "reconfigEnabled=true extendedTypesEnabled=true enforceQuota=true \
                    oxkeeper.memoryLimit=300m ssl.keyStore.password=hidden";
    let Some(mut site) = start(settings) else { return };
    let add = "exec ./oxkeeper member add 'server.5=zk5:2888:3888;2181' --servers zk1:2181";
    let mut adding = site.host.spawn(&format!("{ENVIRONMENT}; {add}"));
    adding.wait_until(|adding| adding.log().contains("waiting for server 5"));
    let text = adding.log();
    assert!(text.contains("\nssl.keyStore.password\n") && !text.contains("hidden"), "{text}");
    let lines = text.lines().filter_map(|line| line.strip_prefix("  "));
    let file = Vec::from_iter(lines.filter(|line| !line.contains(' '))).join("\n");
    site.host.write("zoo5.cfg", &file.replace("/var/lib/zookeeper", "data5"));
    site.host.write("data5/myid", "5");
    site.servers.push(site.launch(5));
    assert!(adding.process.wait().unwrap().success(), "{}", adding.log());
    site.shows("ox settings diff", &["SERVER 5"]);
}
